/*
 * control_page: the words that all processes share, once they are mapped.
 *
 * Each is a cache of something in the files, is written whole, and what others
 * act on stands beside its complement.  txn/engine.c opens the page.
 */

#include "control_page.h"

#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/os/durable_file.h"

#define MIRROR_CNT	(sizeof(struct mirror) / sizeof(uint64_t))

static void
mirror_put(_Atomic uint64_t *w, uint64_t v)
{
	if (word_get(w) == v && word_get(w + MIRROR_CNT) == ~v)
		return;
	word_put(w, v);
	word_put(w + MIRROR_CNT, ~v);
}

void
page_update_mirror(struct page *page, const struct totals *t,
    const uint64_t *values)
{
	struct mirror *now = &page->ctl->now;

	mirror_put(&now->finished, t->finished);
	mirror_put(&now->finished_bytes, t->finished_bytes);
	mirror_put(&now->dead, t->dead);
	for (int i = 0; values != NULL && i < ATTR_CACHED; i++)
		mirror_put(&now->attr[i], values[i]);
	word_put(&page->ctl->applied, t->applied);
}

bool
page_is_consistent(const struct page *page)
{
	const struct control *c = page->ctl;
	const _Atomic uint64_t *w = (const _Atomic uint64_t *)&c->now;

	for (size_t i = 0; i < MIRROR_CNT; i++)
		if (word_get(w + i) != ~word_get(w + MIRROR_CNT + i))
			return false;
	return wal_offsets_intact(&c->log) && wal_offsets_intact(&c->journal);
}

void
page_wake_waiters(struct page *page)
{
	uint64_t bell = word_get(&page->ctl->bell) + 1;

	/* A write, not a store: inotify sees it, and the mapping too. */
	if (pwrite(page->fd, &bell, sizeof(bell),
	    offsetof(struct control, bell)) == -1)
		word_put(&page->ctl->bell, bell);
}

void
page_watch_bell(struct page *page)
{
	char path[64];

	if (page->inotify_fd != -1)
		return;
	page->inotify_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (page->inotify_fd == -1)
		return;
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", page->fd);
	page->bell_watch = inotify_add_watch(page->inotify_fd, path,
	    IN_MODIFY | IN_ATTRIB | IN_DELETE_SELF);
	if (page->bell_watch == -1) {
		(void)close(page->inotify_fd);
		page->inotify_fd = -1;
	}
}

/*
 * Closing an inotify descriptor waits until the kernel has freed its watches.
 * That takes several clock ticks, about 10 ms, but hardly any time if the watch
 * was removed a moment earlier.  So the descriptor stays open until another one
 * takes its place, or the process exits.
 */
void
page_unwatch_bell(struct page *page)
{
	static _Atomic int retired_fd = -1;
	int older_fd;

	if (page->inotify_fd == -1)
		return;
	(void)inotify_rm_watch(page->inotify_fd, page->bell_watch);
	older_fd = atomic_exchange(&retired_fd, page->inotify_fd);
	page->inotify_fd = -1;
	if (older_fd != -1)
		(void)close(older_fd);
}

bool
page_is_removed(const struct page *page)
{
	struct stat st;

	return !page->snapshot && fsdur_stat(page->fd, &st) == 0 &&
	    st.st_nlink == 0;
}

void
page_close(struct page *page)
{
	if (page->ctl != NULL)
		munmap(page->ctl, CONTROL_SIZE);
	page->ctl = NULL;
	if (page->fd != -1)
		close(page->fd);
	page->fd = -1;
}

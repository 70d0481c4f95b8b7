/*
 * control_page: update, check and watch the page that all processes share.
 *
 * Each word is written atomically.  A word on which other processes act is
 * stored with its complement, so that damage is noticed.  txn/engine_open.c
 * opens the page.
 */

#include "control_page.h"

#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/os/durable_file.h"

#define MIRROR_WORDS	(sizeof(struct mirror) / sizeof(uint64_t))

static void
store_with_complement(_Atomic uint64_t *word, uint64_t value)
{
	if (word_get(word) == value && word_get(word + MIRROR_WORDS) == ~value)
		return;
	word_put(word, value);
	word_put(word + MIRROR_WORDS, ~value);
}

void
page_publish_totals(struct page *page, const struct totals *totals,
    const uint64_t *values)
{
	struct mirror *now = &page->ctl->now;

	store_with_complement(&now->finished, totals->finished);
	store_with_complement(&now->finished_bytes, totals->finished_bytes);
	store_with_complement(&now->dead, totals->dead);
	for (int i = 0; values != NULL && i < ATTR_CACHED; i++)
		store_with_complement(&now->attr[i], values[i]);
	word_put(&page->ctl->applied, totals->applied);
}

bool
page_is_consistent(const struct page *page)
{
	const struct control *control = page->ctl;
	const _Atomic uint64_t *words = (const _Atomic uint64_t *)&control->now;

	for (size_t i = 0; i < MIRROR_WORDS; i++)
		if (word_get(words + i) != ~word_get(words + MIRROR_WORDS + i))
			return false;
	return wal_offsets_intact(&control->log) &&
	    wal_offsets_intact(&control->journal);
}

void
page_wake_waiters(struct page *page)
{
	uint64_t bell = word_get(&page->ctl->bell) + 1;

	/* inotify reports a write(2), but not a store into the mapping. */
	if (pwrite(page->fd, &bell, sizeof(bell),
	    offsetof(struct control, bell)) == -1)
		word_put(&page->ctl->bell, bell);
}

void
page_start_inotify(struct page *page)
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
page_stop_inotify(struct page *page)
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

	return !page->snapshot &&
	    fsdur_stat_size_and_links(page->fd, &st) == 0 &&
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

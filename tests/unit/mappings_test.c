/* mappings_test: the shared files in a range of memory, on old kernels too. */

#include "cmd/partsim/disk/shared_mappings.h"

#include <sys/mman.h>

#include <errno.h>
#include <fcntl.h>
#include <seccomp.h>

#include "tap.h"

#define TEXT_LEN	128

static size_t page_len;
static char *memory;

static void
map_pages(size_t first, const char *name, int flags, size_t first_in_file)
{
	int fd = open(name, O_RDWR | O_CREAT, 0600);

	if (mmap(memory + first * page_len, 2 * page_len, PROT_READ,
	    flags | MAP_FIXED, fd, (off_t)(first_in_file * page_len)) ==
	    MAP_FAILED)
		tap_bail("mmap");
	close(fd);
}

static void
describe_mapping(void *arg, const struct mapping *mapping)
{
	char *text = arg;
	size_t len = strlen(text);

	(void)snprintf(text + len, TEXT_LEN - len, "%s:%d+%d",
	    strrchr(mapping->path, '/'), (int)(mapping->offset / page_len),
	    (int)(mapping->len / page_len));
}

static void
expect_pages(size_t first, size_t end, const char *want)
{
	uintptr_t base = (uintptr_t)memory;
	char text[TEXT_LEN] = "";

	if (mappings_visit(getpid(), base + first * page_len,
	    base + end * page_len, describe_mapping, text) == -1)
		tap_bail("mappings_visit");
	is_str(text, want, "pages %zu to %zu", first, end);
}

static void
try_ranges(void)
{
	expect_pages(0, 2, "/a b:0+2");
	expect_pages(1, 5, "/a b:1+1/c:16+1");
	expect_pages(2, 4, "");
	expect_pages(5, 8, "/c:17+1");
}

int
main(void)
{
	scmp_filter_ctx old_kernel = seccomp_init(SCMP_ACT_ALLOW);

	page_len = (size_t)getpagesize();
	memory = mmap(NULL, 8 * page_len, PROT_NONE,
	    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (memory == MAP_FAILED || chdir(tap_tmpdir()) == -1)
		tap_bail("the memory");
	map_pages(0, "a b", MAP_SHARED, 0);
	map_pages(2, "private", MAP_PRIVATE, 0);
	map_pages(4, "c", MAP_SHARED, 16);
	try_ranges();
	if (seccomp_rule_add(old_kernel, SCMP_ACT_ERRNO(ENOTTY),
	    SCMP_SYS(ioctl), 0) == 0 && seccomp_load(old_kernel) == 0)
		try_ranges();
	seccomp_release(old_kernel);
	return tap_end();
}

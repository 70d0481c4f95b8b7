/*
 * shared_file: owner, group and mode of what is made; as root also in the
 * directory of another user, and by users who belong to a group.
 */

#include "lib/os/multiuser_file.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <sys/xattr.h>

#include <dirent.h>
#include <fcntl.h>
#include <grp.h>

#include "tap.h"
#include "lib/os/durable_file.h"

#define ALICE	61001
#define BOB	61002
#define TEAM	61010

static int dirfd_;

/* "uid gid mode" of a name, or "none". */
static const char *
whose(const char *name)
{
	static char text[64];
	struct stat st;

	if (fstatat(dirfd_, name, &st, AT_SYMLINK_NOFOLLOW) == -1)
		return "none";
	(void)snprintf(text, sizeof(text), "%u %u %04o",
	    (unsigned int)st.st_uid, (unsigned int)st.st_gid,
	    (unsigned int)st.st_mode & 07777);
	return text;
}

static const char *
want(uid_t uid, gid_t gid, mode_t mode)
{
	static char text[64];

	(void)snprintf(text, sizeof(text), "%u %u %04o", (unsigned int)uid,
	    (unsigned int)gid, (unsigned int)mode);
	return text;
}

/* How many names there are in the directory; all are removed. */
static int
sweep(void)
{
	DIR *dir = opendir(tap_tmpdir());
	struct dirent *e;
	int n = 0;

	if (dir == NULL)
		tap_bail("opendir");
	while ((e = readdir(dir)) != NULL) {
		if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0)
			continue;
		n++;
		if (unlinkat(dirfd_, e->d_name, 0) == -1)
			(void)unlinkat(dirfd_, e->d_name, AT_REMOVEDIR);
	}
	(void)closedir(dir);
	return n;
}

static int
listen_at(const char *name, mode_t mode, gid_t gid)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), r;

	(void)snprintf(sun.sun_path, sizeof(sun.sun_path), "/proc/self/fd/%d/%s",
	    dirfd_, name);
	if (fd == -1 || bind(fd, (struct sockaddr *)&sun, sizeof(sun)) == -1)
		tap_bail("bind");
	r = share_set_socket_access(sun.sun_path, mode, gid);
	(void)close(fd);
	return r;
}

/* One of each kind, with these bits. */
static void
make_all(mode_t mode, gid_t gid)
{
	mode_t dir = 0700 | mode | (mode & 0444) >> 2;
	char tmp[SHARE_TMP_SIZE];

	ok(share_write_atomically(dirfd_, "whole", "x", 1, mode, gid) == 0,
	    "a whole file");
	ok(share_create_temp_file(dirfd_, mode, gid, tmp) != -1 &&
	    share_rename_noreplace(dirfd_, tmp, "filled") == 0,
	    "one to be filled");
	ok(share_open_or_create(dirfd_, "open", mode, gid) != -1, "one in use");
	ok(share_open_or_create_dir(dirfd_, "dir", dir, gid) != -1,
	    "a directory");
	ok(share_create_fifo(dirfd_, "fifo", mode, gid) != -1, "a FIFO");
	ok(listen_at("socket", mode, gid) == 0, "a socket");
}

static void
check_all(uid_t uid, gid_t gid, mode_t mode)
{
	static const char *const names[] = { "whole", "filled", "open", "fifo",
		"socket" };

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		is_str(whose(names[i]), want(uid, gid, mode), "%s: %04o",
		    names[i], (unsigned int)mode);
	is_str(whose("dir"), want(uid, gid, 0700 | mode | (mode & 0444) >> 2),
	    "dir: %04o", (unsigned int)mode);
	is_int(sweep(), 6, "nothing else is there");
}

static void
test_plain(void)
{
	struct stat st;

	if (fstat(dirfd_, &st) == -1)
		tap_bail("fstat");
	(void)umask(077);
	make_all(0644, (gid_t)-1);
	check_all(geteuid(), st.st_gid, 0644);
	(void)umask(0);
	make_all(0600, (gid_t)-1);
	check_all(geteuid(), st.st_gid, 0600);
	(void)umask(022);
}

static void
test_names(void)
{
	char tmp[SHARE_TMP_SIZE];
	int fd = share_create_temp_file(dirfd_, 0600, (gid_t)-1, tmp), other;

	ok(fd != -1 && write(fd, "x", 1) == 1, "a file to be filled");
	is_int(share_rename_noreplace(dirfd_, tmp, "f"), 0, "it gets its name");
	(void)close(fd);
	if ((fd = share_create_temp_file(dirfd_, 0600, (gid_t)-1, tmp)) == -1)
		tap_bail("share_create");
	is_err(share_rename_noreplace(dirfd_, tmp, "f"), EEXIST,
	    "a name that is taken");
	ok(unlinkat(dirfd_, tmp, 0) == 0, "the file still has its first name");
	(void)close(fd);

	fd = share_open_or_create(dirfd_, "f", 0666, (gid_t)-1);
	ok(fd != -1 && lseek(fd, 0, SEEK_END) == 1, "what exists is opened");
	ok(fstatat(dirfd_, "f", &(struct stat){ 0 }, 0) == 0 &&
	    strstr(whose("f"), "0600") != NULL, "and not changed");
	(void)close(fd);
	ok(symlinkat("f", dirfd_, "link") == 0, "a symbolic link");
	is_err(share_open_or_create(dirfd_, "link", 0600, (gid_t)-1), ELOOP,
	    "is not followed");
	is_err(share_open_or_create_dir(dirfd_, "f", 0700, (gid_t)-1), ENOTDIR,
	    "a file is no directory");
	fd = share_open_or_create_dir(dirfd_, "d", 0700, (gid_t)-1);
	other = share_open_or_create_dir(dirfd_, "d", 0777, (gid_t)-1);
	ok(fd != -1 && other != -1 && strstr(whose("d"), "0700") != NULL,
	    "a directory that exists is opened, not changed");
	(void)close(fd);
	(void)close(other);
	is_err(share_create_fifo(dirfd_, "f", 0600, (gid_t)-1), EEXIST,
	    "a FIFO replaces nothing");
	is_int(sweep(), 3, "nothing else is there");
}

/* Run fn as a user with one more group; its wait status is 0 if it said so. */
static bool
as(uid_t uid, gid_t more, bool (*fn)(void))
{
	int status;
	pid_t pid;

	(void)fflush(stdout);
	if ((pid = fork()) == 0) {
		if (setgroups(1, &more) == -1 || setgid((gid_t)uid) == -1 ||
		    setuid(uid) == -1)
			_exit(2);
		_exit(fn() ? 0 : 1);
	}
	return waitpid(pid, &status, 0) == pid && status == 0;
}

static bool
make_for_team(void)
{
	return share_write_atomically(dirfd_, "f", "x", 1, 0660,
	    (gid_t)-1) == 0;
}

static bool
make_for_all(void)
{
	return share_write_atomically(dirfd_, "f", "x", 1, 0666,
	    (gid_t)-1) == 0;
}

static void
test_users(void)
{
	/* A default ACL: user 61002 may do everything, the group nothing. */
	static const unsigned char acl[] = { 2, 0, 0, 0,
		1, 0, 7, 0, 255, 255, 255, 255,
		2, 0, 7, 0, BOB & 255, BOB >> 8, 0, 0,
		4, 0, 0, 0, 255, 255, 255, 255,
		16, 0, 7, 0, 255, 255, 255, 255,
		32, 0, 0, 0, 255, 255, 255, 255 };

	if (fchown(dirfd_, ALICE, TEAM) == -1 || fchmod(dirfd_, 0777) == -1)
		tap_bail("chown");
	make_all(0640, (gid_t)-1);
	check_all(ALICE, TEAM, 0640);
	make_all(0660, BOB);
	check_all(ALICE, BOB, 0660);

	ok(as(BOB, TEAM, make_for_team), "a member makes a file");
	is_str(whose("f"), want(BOB, TEAM, 0660), "it is for the group");
	ok(!as(BOB, BOB, make_for_team), "who is no member cannot");
	ok(as(BOB, BOB, make_for_all), "but he can for everybody");
	is_str(whose("f"), want(BOB, BOB, 0666), "a group does not matter");
	is_int(sweep(), 1, "nothing else is there");

	if (fsetxattr(dirfd_, "system.posix_acl_default", acl, sizeof(acl), 0) ==
	    -1) {
		printf("# left out: no ACLs here\n");
		return;
	}
	make_all(0660, (gid_t)-1);
	is_int(getxattr(tap_tmpdir(), "system.posix_acl_access", NULL, 0), -1,
	    "the directory itself has no ACL");
	for (const char *const *n = (const char *const[]){ "whole", "open",
	    "dir", "fifo", "socket", NULL }; *n != NULL; n++) {
		char path[512];

		(void)snprintf(path, sizeof(path), "%s/%s", tap_tmpdir(), *n);
		ok(lgetxattr(path, "system.posix_acl_access", NULL, 0) == -1 &&
		    lgetxattr(path, "system.posix_acl_default", NULL, 0) == -1,
		    "%s: no ACL is inherited", *n);
	}
	check_all(ALICE, TEAM, 0660);
}

int
main(void)
{
	(void)unsetenv("DSUTILS_FAULT");
	dirfd_ = open(tap_tmpdir(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dirfd_ == -1)
		tap_bail("%s", tap_tmpdir());
	test_plain();
	test_names();
	if (geteuid() == 0)
		test_users();
	else
		printf("# left out: other users need root\n");
	return tap_end();
}

/* file_system: find the type, features and free space of a queue's disk. */

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "open_files.h"
#include "lib/queue/ops.h"
#include "lib/testhook/fault_injection.h"

/* A disk counts as full, or as nearly full, with less than this free. */
#define FULL_BYTES	(UINT64_C(1) << 20)
#define NEARLY_FULL_BYTES	(UINT64_C(32) << 20)

/*
 * Other machines may mount a REMOTE file system too, and would not share our
 * locks and mapped pages.  The same holds for REMOTE_TOLERATED, but old
 * releases created queues there, so an existing queue opens with a warning.
 */
enum fs_class { LOCAL, MEMORY, REMOTE, REMOTE_TOLERATED };

static const struct {
	unsigned long type;
	const char *name;
	enum fs_class class;
} filesystems[] = {
	{ 0xef53, "ext4", LOCAL },
	{ 0x58465342, "xfs", LOCAL },
	{ 0x9123683e, "btrfs", LOCAL },
	{ 0x2fc12fc1, "zfs", LOCAL },
	{ 0xf2f52010, "f2fs", LOCAL },
	{ 0x794c7630, "overlay", LOCAL },
	{ 0x01021994, "tmpfs", MEMORY },
	{ 0x858458f6, "ramfs", MEMORY },
	{ 0x6969, "nfs", REMOTE },
	{ 0x517b, "smb", REMOTE },
	{ 0xfe534d42, "smb2", REMOTE },
	{ 0xff534d42, "cifs", REMOTE },
	{ 0x01021997, "9p", REMOTE },
	{ 0x65735546, "fuse", REMOTE },
	{ 0x00c36400, "ceph", REMOTE },
	{ 0x5346414f, "afs", REMOTE },
	{ 0x0bd00bd0, "lustre", REMOTE },
	{ 0x73757245, "coda", REMOTE },
	{ 0x6b414653, "kafs", REMOTE_TOLERATED },
	{ 0x7461636f, "ocfs2", REMOTE_TOLERATED },
	{ 0x01161970, "gfs2", REMOTE_TOLERATED },
	{ 0x47504653, "gpfs", REMOTE_TOLERATED },
	{ 0x19830326, "beegfs", REMOTE_TOLERATED },
	{ 0x61636673, "acfs", REMOTE_TOLERATED },
	{ 0x20030528, "orangefs", REMOTE_TOLERATED },
	{ 0xaad7aaea, "panfs", REMOTE_TOLERATED },
	{ 0xbeefdead, "snfs", REMOTE_TOLERATED },
	{ 0xbacbacbc, "vmhgfs", REMOTE_TOLERATED },
	{ 0x786f4256, "vboxsf", REMOTE_TOLERATED },
	{ 0x7c7c6673, "prlfs", REMOTE_TOLERATED },
};

int
fs_check_type(struct files *files, int fd, bool is_creating, bool force)
{
	const char *test_name = fault_get_fake_fs_type();
	enum fs_class class = LOCAL;
	struct statfs fs;

	if (fstatfs(fd, &fs) == -1)
		return -1;
	files->fs = "other";
	files->fs_known_local = false;
	for (size_t i = 0; i < sizeof(filesystems) / sizeof(*filesystems); i++)
		if (test_name != NULL ?
		    strcmp(test_name, filesystems[i].name) == 0 :
		    (unsigned long)fs.f_type == filesystems[i].type) {
			files->fs = filesystems[i].name;
			class = filesystems[i].class;
			files->fs_known_local = class < REMOTE;
		}
	files->fs_durable = class != MEMORY;
	if (force || class < REMOTE)
		return 0;
	if (class == REMOTE || is_creating)
		return queue_fail(ENOTSUP, "on a network file system; "
		    "qctl create --force-fs allows it");
	files_warn(files, QUEUE_WARNING,
	    "it is on a network file system (%s): "
	    "only programs of one machine may use it", files->fs);
	return 0;
}

bool
fs_lacks_fifos(const struct files *files)
{
	/* If a kill leaves this FIFO behind, it looks like a dead holder's. */
	static const char probe[] = "holders/0000000000000000";

	if (files->fs_known_local)
		return false;
	if (mkfifoat(files->dirfd, probe, 0600) == -1)
		return errno == EPERM || errno == EOPNOTSUPP || errno == ENOSYS;
	(void)unlinkat(files->dirfd, probe, 0);
	return false;
}

void
fs_warn_if_no_fifos(struct files *files)
{
	if (files->slow != NULL && fs_lacks_fifos(files))
		files_warn(files, QUEUE_WARNING_ONCE, "its file system has "
		    "no FIFOs, so only qpop -l can take messages; for other "
		    "consumers, create the queue on another file system");
}

bool
fs_has_less_free(const struct files *files, uint64_t bytes)
{
	struct statvfs fs;
	uint64_t blocks;

	if (fstatvfs(files->dirfd, &fs) == -1)
		return false;
	/* On btrfs, f_bfree includes blocks that not even root can use. */
	blocks = fs.f_bavail;
	if (geteuid() == 0 && strcmp(files->fs, "btrfs") != 0)
		blocks = fs.f_bfree;
	return blocks * fs.f_frsize < bytes;
}

bool
fs_full(const struct files *files)
{
	return fs_has_less_free(files, FULL_BYTES);
}

bool
fs_nearly_full(const struct files *files)
{
	return fs_has_less_free(files, NEARLY_FULL_BYTES);
}

bool
fs_is_full_errno(int errnum)
{
	return errnum == ENOSPC || errnum == EDQUOT;
}

bool
fs_may_copy_on_write(const struct files *files)
{
	return strcmp(files->fs, "ext4") != 0 && files->fs_durable;
}

/*
 * queue_bare_jobs JOBS SLOTS COMMAND ...: run a command JOBS times, SLOTS at
 * once, with only the FIFO and journal operations of qpop.  Each job holds a
 * FIFO, which shows that it is alive, and gets a record, which a thread syncs
 * while the job runs.  There are no messages, locks or index.
 */

#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <err.h>
#include <fcntl.h>
#include <pthread.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>
#include <unistd.h>

#define RECORD_BYTES	216	/* an acknowledgement and a claim */

static int journal_fd, sync_request_fd;

static void *
sync_on_request(void *unused)
{
	eventfd_t requests;

	while (eventfd_read(sync_request_fd, &requests) == 0)
		if (fdatasync(journal_fd) == -1)
			err(EX_IOERR, "journal");
	return unused;
}

static const char *
name_fifo(long job)
{
	static char name[32];

	(void)snprintf(name, sizeof(name), "holder.%ld", job);
	return name;
}

static void
start_job(long job, char *command[])
{
	static const char record[RECORD_BYTES];
	const char *fifo = name_fifo(job);
	int fifo_fd;

	if (mkfifo(fifo, 0600) == -1 ||
	    (fifo_fd = open(fifo, O_RDONLY | O_NONBLOCK)) == -1)
		err(EX_CANTCREAT, "%s", fifo);
	if (write(journal_fd, record, sizeof(record)) != sizeof(record) ||
	    eventfd_write(sync_request_fd, 1) == -1)
		err(EX_IOERR, "journal");
	if (posix_spawn(NULL, command[0], NULL, NULL, command, environ) != 0)
		errx(EX_OSERR, "%s: cannot be run", command[0]);
	(void)close(fifo_fd);
}

int
main(int argc, char *argv[])
{
	long jobs, slots, started = 0;
	pthread_t syncer;
	int status;

	if (argc < 4)
		errx(EX_USAGE, "usage: queue_bare_jobs jobs slots command ...");
	jobs = strtol(argv[1], NULL, 10);
	slots = strtol(argv[2], NULL, 10);
	journal_fd = open("journal", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC,
	    0600);
	sync_request_fd = eventfd(0, EFD_CLOEXEC);
	if (journal_fd == -1 || sync_request_fd == -1 ||
	    pthread_create(&syncer, NULL, sync_on_request, NULL) != 0)
		errx(EX_OSERR, "cannot set up the journal");
	for (long ended = 0; ended < jobs; ended++) {
		while (started < jobs && started - ended < slots)
			start_job(started++, argv + 3);
		if (wait(&status) == -1 || status != 0)
			errx(EX_SOFTWARE, "%s failed", argv[3]);
		(void)unlink(name_fifo(ended));
	}
	return EX_OK;
}

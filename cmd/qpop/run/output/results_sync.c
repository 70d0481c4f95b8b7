/* results_sync: sync the files of --results in background threads. */

#include "results_sync.h"

#include <sys/eventfd.h>

#include <err.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/qpop/io/epoll_events.h"
#include "cmd/qpop/run/delivery/retry_policy.h"
#include "lib/base/exits.h"
#include "lib/os/thread.h"

#define STACK_SIZE	(256U << 10)

struct task {
	struct result *result;	/* It is NULL while the task is free. */
	char status[RESULT_STATUS_MAX];
	struct deliveries message;
	pthread_t thread;
	int wake_fd;
	int errnum;
	atomic_bool ended;
};

struct results_sync {
	struct task tasks[RESULTS_SYNC_MAX];
	size_t busy_cnt;
	int wake_fd;
	bool woken;
};

struct results_sync *
results_sync_open(void)
{
	struct results_sync *syncs = calloc(1, sizeof(*syncs));

	if (syncs == NULL)
		err(EX_OSERR, NULL);
	syncs->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (syncs->wake_fd == -1 ||
	    events_watch(syncs->wake_fd, EPOLLIN, &syncs->woken) == -1)
		err(EX_OSERR, NULL);
	return syncs;
}

void
results_sync_close(struct results_sync *syncs)
{
	if (syncs != NULL)
		close_watched_fd(&syncs->wake_fd);
	free(syncs);
}

size_t
results_sync_count_busy(const struct results_sync *syncs)
{
	return syncs == NULL ? 0 : syncs->busy_cnt;
}

static void *
run_sync_task(void *arg)
{
	struct task *task = arg;

	task->errnum = result_sync(task->result, task->status);
	atomic_store(&task->ended, true);
	(void)eventfd_write(task->wake_fd, 1);
	return NULL;
}

static bool
start_thread(struct task *task)
{
	const struct thread_options options = { .stack_size = STACK_SIZE };

	return thread_start(&task->thread, run_sync_task, task, &options) == 0;
}

bool
results_sync_try_start(struct results_sync *syncs, struct result *result,
    const char *status, struct deliveries *message)
{
	struct task *task;

	if (syncs == NULL || syncs->busy_cnt == RESULTS_SYNC_MAX)
		return false;
	task = syncs->tasks;
	while (task->result != NULL)
		task++;
	task->result = result;
	task->wake_fd = syncs->wake_fd;
	(void)strlcpy(task->status, status, sizeof(task->status));
	atomic_store(&task->ended, false);
	if (!start_thread(task)) {
		task->result = NULL;
		return false;
	}
	TAILQ_INIT(&task->message);
	TAILQ_CONCAT(&task->message, message, link);
	syncs->busy_cnt++;
	return true;
}

static int
join_thread_and_submit_message(struct task *task)
{
	struct delivery *delivery = TAILQ_FIRST(&task->message);
	int rc;

	(void)pthread_join(task->thread, NULL);
	rc = result_retry_sync_or_report(task->result, task->status,
	    task->errnum);
	delivery->facts.store_failed = rc == -1;
	source_decide_disposition(delivery);
	retry_policy_apply(delivery, &(struct stderr_log){ .fd = -1 });
	source_submit_disposition(delivery, &task->message);
	result_close(task->result);
	task->result = NULL;
	return rc;
}

int
results_sync_reap_finished(struct results_sync *syncs)
{
	eventfd_t count;
	int rc = 0;

	if (syncs == NULL || !syncs->woken)
		return 0;
	syncs->woken = false;
	(void)eventfd_read(syncs->wake_fd, &count);
	for (size_t i = 0; i < RESULTS_SYNC_MAX; i++) {
		struct task *task = &syncs->tasks[i];

		if (task->result == NULL || !atomic_load(&task->ended))
			continue;
		if (join_thread_and_submit_message(task) == -1)
			rc = -1;
		syncs->busy_cnt--;
	}
	return rc;
}

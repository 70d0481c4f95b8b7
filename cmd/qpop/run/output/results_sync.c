/* results_sync: see results_sync.h. */

#include "results_sync.h"

#include <sys/eventfd.h>

#include <err.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/qpop/io/events.h"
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

struct finisher {
	struct task tasks[FINISHER_RESULTS_MAX];
	size_t busy_cnt;
	int wake_fd;
	bool woken;
};

struct finisher *
finisher_open(void)
{
	struct finisher *finisher = calloc(1, sizeof(*finisher));

	if (finisher == NULL)
		err(EX_OSERR, NULL);
	finisher->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (finisher->wake_fd == -1 ||
	    events_watch(finisher->wake_fd, EPOLLIN, &finisher->woken) == -1)
		err(EX_OSERR, NULL);
	return finisher;
}

void
finisher_close(struct finisher *finisher)
{
	if (finisher != NULL)
		close_watched_fd(&finisher->wake_fd);
	free(finisher);
}

size_t
finisher_count_busy(const struct finisher *finisher)
{
	return finisher == NULL ? 0 : finisher->busy_cnt;
}

static void *
run_task(void *arg)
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

	return thread_start(&task->thread, run_task, task, &options) == 0;
}

bool
finisher_accept(struct finisher *finisher, struct result *result,
    const char *status, struct deliveries *message)
{
	struct task *task;

	if (finisher == NULL || finisher->busy_cnt == FINISHER_RESULTS_MAX)
		return false;
	task = finisher->tasks;
	while (task->result != NULL)
		task++;
	task->result = result;
	task->wake_fd = finisher->wake_fd;
	(void)strlcpy(task->status, status, sizeof(task->status));
	atomic_store(&task->ended, false);
	if (!start_thread(task)) {
		task->result = NULL;
		return false;
	}
	TAILQ_INIT(&task->message);
	TAILQ_CONCAT(&task->message, message, link);
	finisher->busy_cnt++;
	return true;
}

static int
end_task(struct task *task)
{
	struct delivery *delivery = TAILQ_FIRST(&task->message);
	int rc;

	(void)pthread_join(task->thread, NULL);
	rc = result_finish(task->result, task->status, task->errnum);
	delivery->facts.store_failed = rc == -1;
	source_decide_end(delivery);
	outcome_decide(delivery, &(struct errlog){ .fd = -1 });
	source_collect(delivery, &task->message);
	result_close(task->result);
	task->result = NULL;
	return rc;
}

int
finisher_step(struct finisher *finisher)
{
	eventfd_t count;
	int rc = 0;

	if (finisher == NULL || !finisher->woken)
		return 0;
	finisher->woken = false;
	(void)eventfd_read(finisher->wake_fd, &count);
	for (size_t i = 0; i < FINISHER_RESULTS_MAX; i++) {
		struct task *task = &finisher->tasks[i];

		if (task->result == NULL || !atomic_load(&task->ended))
			continue;
		if (end_task(task) == -1)
			rc = -1;
		finisher->busy_cnt--;
	}
	return rc;
}

"""The exceptions: the only ways in which a message may be lost.

dsqueue-pipe(7) has the same table, word for word.
"""

from dataclasses import dataclass
from typing import Callable

from draws import READ_AHEAD_LANGUAGES, Plan

PIPE_BYTES = 65536
CAT_BYTES = 131072
BUFFER_BYTES = 8192     # Python, Perl and Ruby read and write so much at once.
BATCH_MESSAGES = 4


@dataclass(frozen=True)
class Loss:
    name: str
    when: str
    what: str
    applies: Callable[[Plan], bool]
    limit: Callable[[Plan], int]    # in messages
    fits: Callable[[Plan, set[int]], bool] = lambda plan, lost: True


def count_fitting(plan: Plan, size: int) -> int:
    """Count the messages that have a part in so many bytes."""
    return size // (plan.padding + len("<1:>\n")) + 2


def reads_ahead(plan: Plan) -> bool:
    return plan.destination == "filter" or plan.reader in READ_AHEAD_LANGUAGES


def measure_read_ahead(plan: Plan) -> int:
    """How many bytes can lie between qpop's pipe and the reader's work?"""
    size = 0 if plan.reader == "own" else BUFFER_BYTES
    if plan.reader in READ_AHEAD_LANGUAGES:
        size = plan.count * (plan.padding + len("<99999:>\n"))
    if plan.destination == "filter":
        size += CAT_BYTES + PIPE_BYTES
    return size


def limit_pipes(plan: Plan) -> int:
    return count_fitting(plan, PIPE_BYTES + measure_read_ahead(plan))


def began_in_time(plan: Plan, lost: set[int]) -> bool:
    """A job that starts after the reader's death has no line in the pipe.

    Its number tells when it started, unless retries change the order.
    """
    is_exact = plan.moment == "job" and plan.fault == "kill-reader" and \
        plan.jobs == "1" and plan.queue != "nats" and \
        plan.destination != "filter" and plan.retries == "no"
    return not is_exact or max(lost) < plan.held_number + BATCH_MESSAGES


def limit_once(plan: Plan) -> int:
    if plan.has_command:
        return int(plan.jobs)
    return count_fitting(plan, 65536)


def loses_reader(plan: Plan) -> bool:
    return plan.has_shell_reader and plan.ends_reader


def follows_reader(plan: Plan) -> bool:
    return plan.option == "unbuffered"


def includes_last(plan: Plan, lost: set[int]) -> bool:
    """Other queues can seem empty after any message."""
    return plan.queue != "named" or plan.count in lost


LOSSES = [
    Loss("pipe", "the reader of a pipe ends early",
         "the lines in the pipe",
         lambda plan: loses_reader(plan) and not follows_reader(plan),
         limit_pipes, began_in_time),
    Loss("last", "the same with -u",
         "the last message that was ready",
         lambda plan: loses_reader(plan) and follows_reader(plan),
         lambda plan: 1, includes_last),
    Loss("keyed", "the same with -u on NATS",
         "any one message with a key",
         lambda plan: loses_reader(plan) and follows_reader(plan) and
         plan.queue == "nats" and plan.keys == "yes",
         lambda plan: 1),
    Loss("ahead", "the same with -u, if it reads ahead",
         "the lines that it has read",
         lambda plan: loses_reader(plan) and follows_reader(plan) and
         reads_ahead(plan),
         lambda plan: count_fitting(plan, measure_read_ahead(plan))),
    Loss("buffer", "a reader is killed, even with -u",
         "the results in its own output buffer",
         lambda plan: loses_reader(plan) and plan.reader == "python",
         lambda plan: count_fitting(plan, 2 * BUFFER_BYTES)),
    # No trial gives the room back before the job has ended.
    Loss("ignored", "a serial job ignores a briefly full disk",
         "the output of that job",
         lambda plan: False, lambda plan: 0),
    # No trial draws these three; FaultTrial.excuse() allows for a stall.
    Loss("signalled", "a job exits with 0 at an unseen signal",
         "the rest of its work",
         lambda plan: False, lambda plan: 0),
    Loss("late", "a job's filter takes over 3 seconds",
         "its later output",
         lambda plan: False, lambda plan: 0),
    Loss("unawaited", "a serial job's filter is stopped",
         "the output that it holds",
         lambda plan: False, lambda plan: 0),
    Loss("unconfirmed", "a qpush that cannot confirm fails",
         "the lines that it has not stored",
         lambda plan: plan.destination == "atomic-qpush" and plan.ends_reader,
         lambda plan: plan.count),
    # tests/toolkit/ssh.bats shows this one.
    Loss("ssh", "ssh fails in qpop | ssh host qpush",
         "the lines that qpop has written",
         lambda plan: False, lambda plan: 0),
    Loss("unsynced", "the power fails, without -k",
         "the output of commands in a file",
         lambda plan: plan.commands_print_freely and
         plan.destination == "file" and plan.fault == "powercut",
         lambda plan: plan.count),
    Loss("closed", "stdout is closed, without -k",
         "the output of commands",
         lambda plan: plan.commands_print_freely and
         plan.destination == "closed",
         lambda plan: plan.count),
    Loss("once", "qpop -m is stopped, or its job fails",
         "the running jobs, or 64 KiB of messages",
         lambda plan: plan.option == "once" and plan.fault != "none",
         limit_once),
    Loss("no-sync", "the power fails after qpush -S",
         "the latest messages",
         lambda plan: plan.option == "no-sync",
         lambda plan: plan.count),
]

"""The choices that make a trial, and how they are drawn."""

import random
from dataclasses import dataclass
from typing import Callable, TypeVar

Choices = dict[str, list[str]]
Drawn = TypeVar("Drawn")

DRAWS_MAX = 100000


def draw(choices: Choices, seed: int,
         make: Callable[[dict[str, str], random.Random], Drawn | None]
         ) -> Drawn:
    """Draw a value for each choice, until make() accepts them."""
    dice = random.Random(seed)
    for _ in range(DRAWS_MAX):
        values = {name: dice.choice(options)
                  for name, options in choices.items()}
        drawn = make(values, dice)
        if drawn is not None:
            return drawn
    raise SystemExit("no trial has all of these choices")


# The options and the command of qpop.  {job} is job.sh.
MODES = {
    "print": ("-a", ""),
    "command": ("-a -x", "{job} arguments"),
    "batch": ("-a -b 4 -x", "{job} arguments"),
    "lines": ("-a --lines", "{job} lines"),
    "worker": ("-a --worker", "{job} worker"),
    "ordered": ("-k -x", "{job} arguments"),
    "ordered-batch": ("-k -b 4 -x", "{job} arguments"),
    "into": ("--into out/file -x", "{job} arguments"),
    "into-print": ("--into out/file", ""),
    "results": ("-a --results out/results -x", "{job} arguments"),
}

# The rest of the line.  {reader} is job.sh, too.
DESTINATIONS = {
    "file": ">out/file",
    "full-disk": ">out/file",
    "filling-disk": ">out/file",
    "closed": ">&-",
    "reader": "{reader} reader",
    "slow-reader": "{reader} reader 0.01",
    "filter": "cat | {reader} reader",
    "qpush": "qpush next",
    "atomic-qpush": "qpush -A next",
    "propose": "raftctl -W {wait} propose",
}

# These strike the cluster of "propose".  Only a partition leaves no majority.
CLUSTER_FAULTS = ["partition", "isolate-leader", "kill-leader"]

# These strike a line that was typed into an interactive shell.
TERMINAL_FAULTS = ["control-c", "hangup"]

# "own" is job.sh itself.  The line- variants read or write without a buffer.
LANGUAGES = ["own", "sh", "awk", "line-awk", "python", "line-python", "node",
             "ruby", "perl", "sqlite3"]
READ_AHEAD_LANGUAGES = ["awk", "node", "sqlite3"]

FAULT_CHOICES: Choices = {
    "queue": ["named", "temporary", "nats"],
    "mode": list(MODES),
    "destination": list(DESTINATIONS),
    "fault": ["none", "interrupt", "two-interrupts", "terminate", "kill-qpop",
              "kill-reader", "kill-producer", "reader-exits", "powercut",
              *TERMINAL_FAULTS, *CLUSTER_FAULTS],
    # The fault comes while a job or the reader is held at one message, when the
    # reader has got that far, soon after the start, or after the end.
    "moment": ["job", "reader", "midway", "start", "end"],
    "option": ["none", "none", "unbuffered", "unbuffered", "once", "no-sync"],
    "jobs": ["1", "3"],
    "size": ["short", "long"],
    "keys": ["no", "no", "yes"],
    # Some jobs fail in their first try, snooze, or go round a retry queue.
    "retries": ["no", "no", "yes", "yes", "snooze", "queue"],
    # Jobs exit with 0 at a signal, or print through a filter that ends later.
    "habit": ["none", "none", "trap", "filter"],
    "job": LANGUAGES,
    "reader": LANGUAGES,
}


@dataclass(frozen=True)
class Plan:
    """A value for each of FAULT_CHOICES, and the numbers of the trial."""

    queue: str
    mode: str
    destination: str
    fault: str
    moment: str
    option: str
    jobs: str
    size: str
    keys: str
    retries: str
    habit: str
    job: str
    reader: str
    share: float        # of the messages, before the one that is held
    pause_s: float      # from the moment to the fault

    @property
    def has_command(self) -> bool:
        return MODES[self.mode][1] != ""

    @property
    def commands_print_freely(self) -> bool:
        return self.mode in ("command", "batch", "lines", "worker")

    @property
    def names_its_output(self) -> bool:
        return self.mode in ("into", "into-print", "results")

    @property
    def has_shell_reader(self) -> bool:
        return "{reader}" in DESTINATIONS[self.destination]

    @property
    def has_small_disk(self) -> bool:
        return self.destination in ("full-disk", "filling-disk")

    @property
    def has_pipe(self) -> bool:
        return not DESTINATIONS[self.destination].startswith(">")

    @property
    def ends_reader(self) -> bool:
        return self.fault in ("interrupt", "two-interrupts", "kill-reader",
                              "reader-exits", "powercut", *TERMINAL_FAULTS)

    @property
    def padding(self) -> int:
        """A long line needs several writes, and few of them fill a pipe."""
        return 5000 if self.size == "long" else 0

    @property
    def count(self) -> int:
        if self.job != "own":
            return 12
        if self.has_command or self.size == "long":
            return 30
        return 100 if self.has_shell_reader or self.keys == "yes" else 20000

    @property
    def held_number(self) -> int:
        return 1 + int(self.share * self.count)


def is_possible(plan: Plan) -> bool:
    """Can the line be typed, and can its fault happen?"""
    has_own_reader = plan.has_shell_reader and plan.reader == "own"
    can_hold_reader = has_own_reader or plan.destination == "qpush"
    to_file = plan.destination in ("file", "full-disk", "filling-disk")
    to_cluster = plan.destination == "propose"
    # Each pair is a condition, and what it requires.
    rules = [
        (plan.names_its_output, to_file),
        (plan.mode.startswith("into"), plan.queue == "named"),
        (not plan.has_command, plan.jobs == "1" and plan.retries == "no"),
        (plan.job != "own", plan.has_command),
        (plan.habit != "none", plan.has_command and plan.job == "own"),
        # qpop waits for a filter only if the output passes through qpop.
        (plan.habit == "filter", plan.mode not in ("worker", "results")),
        (plan.habit == "filter" and plan.commands_print_freely,
         plan.jobs != "1"),
        (plan.fault in TERMINAL_FAULTS, not plan.has_small_disk),
        (plan.job in ("awk", "sqlite3"), plan.mode != "worker"),
        (plan.reader != "own", plan.has_shell_reader),
        (plan.retries == "queue", plan.queue == "named" and plan.keys == "no"
         and plan.fault != "powercut"),
        (plan.retries in ("snooze", "queue") and plan.mode == "worker",
         plan.job == "own"),
        (plan.destination == "filling-disk", plan.has_command),
        (plan.moment == "midway", plan.has_shell_reader or to_cluster),
        (plan.moment == "midway", plan.fault != "kill-producer"),
        (plan.fault in CLUSTER_FAULTS, to_cluster),
        (plan.moment == "job", plan.has_command),
        (plan.moment == "reader", can_hold_reader),
        (plan.moment == "end", plan.fault in ("none", "powercut")),
        (plan.fault == "none", plan.moment == "end"),
        (plan.fault == "kill-reader", plan.has_pipe),
        (plan.fault == "reader-exits", plan.moment == "reader"),
        (plan.fault == "kill-producer", plan.queue == "temporary"),
        (plan.fault == "powercut", not plan.has_small_disk),
        (plan.option == "unbuffered",
         plan.mode in ("print", "ordered", "ordered-batch")),
        (plan.option == "once", plan.mode in ("print", "command") and
         plan.destination == "file" and plan.retries == "no"),
        (plan.option == "no-sync", plan.queue == "named" and
         plan.destination == "file" and plan.fault == "powercut"),
    ]
    return all(required for condition, required in rules if condition)


def make_plan(values: dict[str, str], dice: random.Random) -> Plan | None:
    plan = Plan(**values, share=dice.random(), pause_s=0.06 * dice.random()**2)
    return plan if is_possible(plan) else None

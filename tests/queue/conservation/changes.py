"""One trial: a user has a change of mind between two runs of the same line.

After each run that gets to its end, the file is whole or qpop has said how
many results are missing; see qpop-output(7).  If qpop refuses the file, the
user types what it advises.
"""

import os
import random
import re
import signal
from dataclasses import dataclass

from draws import Choices
from lab import JOB, Finding, Shell, name_process, read_text, wait_until

# What the user types.  Other changes edit the input or the line.
COMMANDS = {
    "remove-output": "rm -f out",
    "remove-record": "rm -f out.qpop",
    "remove-both": "rm -f out out.qpop",
    "remove-all": "rm -f out*",
    "cut-short": "[ ! -e out ] || truncate -s -20 out",
    "empty-output": ": >out",
    "remove-queue": "[ ! -e job ] || qctl rm job",
    "start-over": "[ ! -e job ] || qctl rm job; rm -f out out.qpop*",
}
CHANGES = ["none", "new-command", "more-lines", "bad-lines", *COMMANDS]

LINES = {
    "into": "--into out -x job {command}",
    "into-batch": "--into out -b 3 -x job {command}",
    "redirect": "-k -x job {command} >out",
}

CHANGE_CHOICES: Choices = {
    "line": list(LINES),
    "first-run": ["finished", "counted", "terminated", "killed"],
    "change": CHANGES,
    "next-change": CHANGES,
    "again": ["pipeline", "pipeline", "qpop"],
}

FIRST_COUNT = 8
# Everything was done, there was nothing to do, or some jobs have failed.
END_STATUSES = (0, 1, 123)
REFUSED_STATUS = 73
NO_QUEUE_STATUS = 66


@dataclass(frozen=True)
class Story:
    line: str
    first_run: str
    changes: tuple[str, str]
    again: str
    stop_number: int


def make_story(values: dict[str, str], dice: random.Random) -> Story:
    return Story(values["line"], values["first-run"],
                 (values["change"], values["next-change"]), values["again"],
                 dice.randint(1, FIRST_COUNT))


def add_counts(pattern: str, text: str) -> int:
    return sum(map(int, re.findall(rf"(?m)^qpop: .*?{pattern}", text)))


class ChangeTrial:
    def __init__(self, story: Story, shell: Shell) -> None:
        self.story = story
        self.shell = shell
        self.notes = shell.notes
        self.count = FIRST_COUNT
        self.pushed_count = 0
        self.label = 1
        self.knows_of_old_command = False
        # After a rotation, only the first run tells of the earlier jobs.
        self.may_be_rotation = False
        self.said_of_file = ""
        self.may_repeat = False
        self.seen: set[str] = set()

    def write_line(self, has_qpush: bool, extra: str = "") -> str:
        rest = LINES[self.story.line].format(
            command=f"{JOB} labelled {self.label}")
        line = name_process("qpop", f"qpop {extra}-v -P 3 -B 0 -r 2 {rest}")
        if not has_qpush:
            return line
        self.pushed_count = self.count
        return f"seq -f '<%g:>' {self.count} | qpush --resume job | {line}"

    # --- the verdict ---------------------------------------------------------

    def check_missing(self, missing: int, said: str) -> None:
        news = "".join(re.findall(r".*finished before.*\n", said))
        if news and self.may_be_rotation:
            self.said_of_file = news
        if not news:
            said += self.said_of_file
        surely = add_counts(r": (\d+) results? (?:is|are) missing", said)
        perhaps = add_counts(r"up to (\d+) .*missing", said)
        if not surely <= missing <= surely + perhaps:
            raise Finding(f"{missing} results are missing, but qpop speaks of "
                          f"{surely}, and of up to {perhaps} more")
        if missing > 0:
            self.seen.add("said-missing")

    def check_command(self, outdated: int, said: str) -> None:
        if "the command has changed" in said or "up to" in said:
            self.knows_of_old_command = True
        if outdated > 0 and not self.knows_of_old_command:
            raise Finding(f"{outdated} results are from another command")
        if outdated > 0:
            self.seen.add("said-command")

    def check_file(self, said: str) -> None:
        text = read_text(self.shell.directory / "out")
        results = [(int(label), int(number)) for label, number in
                   re.findall(r"\[(\d+)\] <(\d+):>\n", text)]
        present = {number for _, number in results}
        current = {number for label, number in results if label == self.label}
        self.check_missing(len(set(range(1, self.pushed_count + 1)) - present),
                           said)
        # The user may have asked to append to the file as it is.
        if self.may_repeat:
            return
        self.check_command(len(present - current), said)
        if len(results) > len(present) and self.story.line != "redirect":
            raise Finding("a result is in the file twice")

    # --- the story -----------------------------------------------------------

    def run_line(self, line: str) -> int:
        before = len(self.shell.read_errors())
        if not (self.shell.directory / "out.qpop").exists():
            self.said_of_file = ""
            self.may_be_rotation = any(self.shell.directory.glob("out*")) and \
                self.story.line != "redirect"
        status = self.shell.finish(self.shell.start(line))
        self.shell.typed.append(f"# status {status}")
        if status in END_STATUSES:
            self.check_file(self.shell.read_errors()[before:])
        return status

    def stop_line(self, number: int) -> None:
        """Send a signal to qpop while one job is held."""
        os.mkfifo(self.notes / "gate")
        (self.notes / "hold-job").write_text(f"{self.story.stop_number}\n")
        with open(self.notes / "gate", "r+b", buffering=0) as gate:
            line = self.shell.start(self.write_line(True))
            wait_until((self.notes / "held").exists, "the job to be held")
            os.kill(int(read_text(self.notes / "qpop")), number)
            (self.notes / "hold-job").write_text("0\n")
            gate.write(b"\n")
            self.shell.finish(line)

    def run_first(self) -> None:
        first_run = self.story.first_run
        if first_run == "finished":
            self.run_line(self.write_line(True))
        elif first_run == "counted":
            self.shell.run(self.write_line(True,
                                           f"-n {self.story.stop_number} "))
        elif first_run == "terminated":
            self.stop_line(signal.SIGTERM)
        else:
            self.stop_line(signal.SIGKILL)

    def make_change(self, change: str) -> None:
        if change in COMMANDS:
            self.shell.run(COMMANDS[change])
        if change == "remove-record":
            self.may_repeat = True
        elif change == "new-command":
            self.label += 1
            self.knows_of_old_command = False
        elif change == "more-lines":
            self.count += 3
        elif change == "bad-lines":
            self.count += 2
            (self.notes / f"bad-{self.count - 1}").touch()

    def run_again(self) -> None:
        has_qpush = self.story.again == "pipeline"
        status = self.run_line(self.write_line(has_qpush))
        if status == NO_QUEUE_STATUS and not has_qpush:
            has_qpush = True
            status = self.run_line(self.write_line(has_qpush))
        if status == REFUSED_STATUS:
            advice = self.shell.read_errors().rpartition("type: ")[2]
            self.shell.run(advice.partition("\n")[0])
            self.may_repeat = (self.shell.directory / "out").exists()
            self.seen.add("refused")
            status = self.run_line(self.write_line(has_qpush))
        if status not in END_STATUSES:
            raise Finding(f"the line has ended with {status}")

    def run(self) -> list[str]:
        self.run_first()
        for change in self.story.changes:
            self.make_change(change)
            self.run_again()
        # qpop by itself does not requeue the dead letters of earlier runs.
        self.run_line(self.write_line(False))
        return sorted(self.seen)

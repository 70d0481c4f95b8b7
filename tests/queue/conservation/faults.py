"""One trial: a line is typed, a fault strikes it, and the messages are counted.

Timing decides where the fault hits, but never the verdict: the count begins
when the whole line has ended, and it waits for messages that are still held.
"""

import os
import re
import shlex
import signal
import subprocess
import time
from collections import Counter
from pathlib import Path

from cluster import Cluster
from draws import CLUSTER_FAULTS, DESTINATIONS, MODES, Plan
from lab import (JOB, PATIENCE_S, Finding, Lab, Shell, name_process,
                 read_text, wait_until)
from losses import LOSSES

QPOP_OPTIONS = {"unbuffered": "-u", "once": "-m"}
RETRY_NOTES = {"yes": "fail", "snooze": "snooze", "queue": "postpone"}
AWAIT_READER = 'until [ -s "$NOTES/reader" ]; do sleep 0.001; done; '
KEYS = 3
LINGER_S = 3        # qpop waits this long for the filter of a job.
GIVE_UP_S = 0.3     # So long does propose wait in a partition.
ROOMY_DISK_PAGES = 400     # Just over 1 MiB stay free.
USAGE_STATUS = 64
CRASH_STATUSES = [128 + signal.SIGABRT, 128 + signal.SIGBUS,
                  128 + signal.SIGSEGV]


class FaultTrial:
    def __init__(self, plan: Plan, lab: Lab, shell: Shell) -> None:
        self.plan = plan
        self.lab = lab
        self.shell = shell
        self.notes = shell.notes
        self.queue = "-"
        self.began = time.monotonic()
        self.cluster: Cluster | None = None
        self.members: list[str] = []
        self.qpush = "qpush -K =" if plan.keys == "yes" else "qpush"
        if plan.retries == "queue":
            self.qpush += " -I 1::"
        shell.variables |= {"JOB_LANGUAGE": plan.job,
                            "READER_LANGUAGE": plan.reader,
                            "HABIT": plan.habit}
        self.numbers = range(1, plan.count + 1)
        self.retried_numbers = range(3, plan.count, 7)
        self.input = "".join(map(self.format_input, self.numbers))

    def format_message(self, number: int) -> str:
        return f"<{number}:{'x' * self.plan.padding}>\n"

    def format_input(self, number: int) -> str:
        key = f"{number % KEYS}=" if self.plan.keys == "yes" else ""
        return key + self.format_message(number)

    def find_numbers(self, text: str) -> list[int]:
        """Find the whole messages, even those after a torn one."""
        pattern = rf"<(\d+):x{{{self.plan.padding}}}>\n"
        return [int(number) for number in re.findall(pattern, text)]

    # --- the line ------------------------------------------------------------

    def fill_queue(self) -> None:
        plan = self.plan
        self.queue = "queue"
        if plan.queue == "nats":
            in_net = plan.fault == "powercut"
            url = self.lab.nats_url_in_net if in_net else self.lab.nats_url
            self.queue = f"{url}/{self.shell.directory.name}"
            self.shell.run(f"qctl create {self.queue} ack-wait=1s partitions=2")
        option = "-S " if plan.option == "no-sync" else ""
        self.shell.run(f'{self.qpush} {option}{self.queue} <"$NOTES/input"')

    def prepare(self) -> None:
        plan = self.plan
        (self.shell.directory / "out").mkdir()
        (self.notes / "input").write_text(self.input)
        if plan.queue != "temporary":
            self.fill_queue()
        if plan.retries != "no":
            verb = RETRY_NOTES[plan.retries]
            for number in self.retried_numbers:
                (self.notes / f"{verb}-{number}").write_text("once\n")
        if plan.destination == "filling-disk":
            (self.notes / "fill-job").write_text(f"{plan.held_number}\n")
        if plan.moment in ("job", "reader"):
            verb = "exit" if plan.fault == "reader-exits" else "hold"
            note = self.notes / f"{verb}-{plan.moment}"
            note.write_text(f"{plan.held_number}\n")
        if plan.destination.endswith("qpush"):
            room = plan.held_number if plan.moment == "reader" else 0
            self.shell.run(f"qctl create next max-messages={room}")
        if plan.destination == "propose":
            self.cluster = Cluster(self.lab, self.shell)

    def start_mover(self) -> "subprocess.Popen[bytes]":
        """Return once a first message has come through the retry queue."""
        self.shell.run("qctl create retry && qctl create queue")
        mover = self.shell.start("qpop -f -J retry | qpush -J queue")
        self.shell.run("qpush retry first && qpop -W 300 queue")
        return mover

    def stop_mover(self, mover: "subprocess.Popen[bytes]") -> None:
        """A job that has outlived its qpop may still be about to push."""
        for note in self.notes.glob("postpone-*"):
            note.write_text("")
        self.shell.run("qctl close retry")
        self.shell.finish(mover)

    def write_qpop(self, queue: str, extra: str) -> str:
        options, command = MODES[self.plan.mode]
        if self.plan.has_command:
            options += f" -P {self.plan.jobs} -B 0 -r 3"
        words = ["qpop", extra, options, queue, command.format(job=JOB)]
        return " ".join(word for word in words if word)

    def write_member(self, name: str, command: str) -> str:
        # qpop gives a shell only two seconds to fork the reader after it.
        if name == "qpop" and self.plan.destination in ("qpush", "propose"):
            return name_process(name, command, AWAIT_READER)
        return name_process(name, command)

    def write_pipeline(self) -> str:
        plan = self.plan
        qpop = self.write_qpop(self.queue, QPOP_OPTIONS.get(plan.option, ""))
        wait = GIVE_UP_S if plan.fault == "partition" else PATIENCE_S
        rest = DESTINATIONS[plan.destination].format(reader=JOB, wait=wait)
        if plan.fault == "reader-exits":
            rest = rest.replace("qpush next", "qpush -W 0 next")
        members = {"producer": self.qpush} if plan.queue == "temporary" else {}
        if plan.has_pipe:
            members["qpop"] = qpop
            first, _, last = rest.rpartition(" | ")
            members |= {"filter": first} if first else {}
            members["reader"] = last
        elif plan.names_its_output:
            members["qpop"] = qpop
        else:
            members["qpop"] = f"{qpop} {rest}"
        self.members = list(members)
        return " | ".join(self.write_member(*member)
                          for member in members.items())

    def write_line(self) -> str:
        line = (f"trap : INT; {self.write_pipeline()}; "
                'echo ${PIPESTATUS[*]} >"$NOTES/statuses"')
        if not self.plan.has_small_disk:
            return line
        # The disk vanishes with its namespace, so its files are copied.
        pages = 2 + int(self.plan.share * len(self.input) / 4096)
        if self.plan.destination == "filling-disk":
            pages = ROOMY_DISK_PAGES
        line = (f"mount -t tmpfs -o nr_blocks={pages} small out || exit; "
                f"{line}; trap '' INT; until cp -a out saved; do "
                "rm -rf saved; done")
        return f"exec unshare -rm bash -c {shlex.quote(line)}"

    # --- the fault -----------------------------------------------------------

    def find_process(self, name: str, group: int) -> int | None:
        pid = int(read_text(self.notes / name))
        try:
            return pid if os.getpgid(pid) == group else None
        except ProcessLookupError:
            return None

    def send_signal(self, name: str, group: int, number: int) -> None:
        pid = self.find_process(name, group)
        try:
            if pid is not None:
                os.kill(pid, number)
        except ProcessLookupError:
            pass

    def await_death(self, name: str) -> None:
        """A zombie has closed its files, unless another thread is left."""
        directory = Path("/proc", read_text(self.notes / name).strip())

        def is_dead() -> bool:
            try:
                return ") Z " in (directory / "stat").read_text() and \
                    len(os.listdir(directory / "task")) == 1
            except OSError:
                return True

        wait_until(is_dead, f"the death of {name}")

    def feed(self, line: "subprocess.Popen[bytes]") -> None:
        assert line.stdin is not None
        rest = self.input.encode() if self.plan.queue == "temporary" else b""
        try:
            while rest:
                rest = rest[os.write(line.stdin.fileno(), rest):]
        except BrokenPipeError:
            pass
        if self.plan.fault != "kill-producer":
            line.stdin.close()

    def is_held(self) -> bool:
        if self.plan.moment == "reader" and self.plan.destination == "qpush":
            return int(self.shell.run("qdepth next")) > 0
        return (self.notes / "held").exists()

    def await_moment(self, line: "subprocess.Popen[bytes]") -> None:
        def has_come() -> bool:
            if line.poll() is not None:
                return True
            if self.plan.moment == "start":
                return all(read_text(self.notes / name).endswith("\n")
                           for name in self.members)
            if self.plan.moment == "midway" and self.cluster is not None:
                return self.cluster.has_records(self.plan.held_number)
            if self.plan.moment == "midway":
                read = read_text(self.notes / "read")
                return read.count("\n") >= self.plan.held_number
            if self.plan.moment == "end" or self.plan.fault == "reader-exits":
                return False
            return self.is_held()

        wait_until(has_come, "the moment of the fault")
        time.sleep(self.plan.pause_s)

    def strike(self, line: "subprocess.Popen[bytes]") -> None:
        fault = self.plan.fault
        if fault == "powercut":
            self.lab.cut_power(self.shell)
        elif line.poll() is not None:
            return
        elif fault in CLUSTER_FAULTS:
            assert self.cluster is not None
            self.cluster.strike(fault)
        elif fault == "terminate":
            self.send_signal("qpop", line.pid, signal.SIGTERM)
        elif fault.startswith("kill-"):
            self.send_signal(fault.removeprefix("kill-"), line.pid,
                             signal.SIGKILL)
            self.await_death(fault.removeprefix("kill-"))
        elif fault in ("interrupt", "two-interrupts"):
            for _ in range(1 if fault == "interrupt" else 2):
                os.killpg(line.pid, signal.SIGINT)
                time.sleep(self.plan.pause_s)

    def start_line(self) -> "subprocess.Popen[bytes]":
        line = self.shell.start(self.write_line())
        self.feed(line)
        return line

    def finish_line(self, line: "subprocess.Popen[bytes]") -> None:
        self.shell.finish(line)

    def play(self) -> dict[str, int]:
        """Return the status of each program; there is none after a cut."""
        os.mkfifo(self.notes / "gate")
        with open(self.notes / "gate", "r+b", buffering=0) as gate:
            line = self.start_line()
            self.await_moment(line)
            self.strike(line)
            for note in self.notes.glob("hold-*"):
                note.write_text("0\n")
            gate.write(b"\n" * 100)
            if self.plan.destination == "qpush":
                self.shell.run("qctl set next max-messages=0")
            self.finish_line(line)
        if self.plan.has_small_disk:
            self.shell.run("rmdir out && mv saved out")
        statuses = read_text(self.notes / "statuses").split()
        return dict(zip(self.members, map(int, statuses)))

    # --- the count -----------------------------------------------------------

    def find_queue(self) -> str | None:
        if self.plan.queue != "temporary":
            return self.queue
        for file in self.shell.directory.glob("qpipe.*/queue"):
            # The power may fail before the first sync, when nothing is stored.
            if self.plan.fault != "powercut" or file.stat().st_size > 0:
                return file.parent.name
        return None

    def drain_queue(self) -> str:
        """Take all that is still in the queue.  Return what is printed."""
        queue = self.find_queue()
        if queue is None:
            return ""
        qpop = f"qpop -f {queue}"
        if self.plan.names_its_output:
            qpop = self.write_qpop(queue, "-f").replace("-f -a", "-f")
        return self.shell.run(f"qctl dead requeue -q -a {queue} >&2; "
                              f"qctl close {queue} && {qpop}")

    def read_output(self) -> str:
        out = self.shell.directory / "out"
        if self.plan.destination.endswith("qpush"):
            return self.shell.run("qpop -a next || [ $? = 1 ]")
        if self.cluster is not None:
            return self.cluster.read_records()
        if self.plan.has_shell_reader:
            return read_text(self.notes / "read")
        if self.plan.mode != "results":
            return read_text(out / "file")
        return "".join(read_text(status.with_name("stdout"))
                       for status in out.glob("results/*/status")
                       if read_text(status) == "0\n")

    def count_stored(self, statuses: dict[str, int], seen: set[int]) -> int:
        """An interrupted qpush has stored the first part of its input."""
        if self.plan.queue != "temporary" or statuses.get("producer") == 0:
            return self.plan.count
        return max(seen, default=0)

    def check_statuses(self, statuses: dict[str, int], left: list[int]) -> None:
        plan = self.plan
        # qpush refuses to make a temporary queue for a qpop that has left.
        may_leave_early = plan.moment == "start" or plan.destination == "closed"
        may_refuse = may_leave_early and plan.queue == "temporary"
        for name, status in statuses.items():
            if status in CRASH_STATUSES or (status == USAGE_STATUS and
                                            not may_refuse):
                raise Finding(f"{name} has ended with {status}")
        is_harmless = plan.fault in ("none", "isolate-leader", "kill-leader")
        is_healthy = is_harmless and plan.retries == "no" and \
            plan.destination != "closed" and not plan.has_small_disk
        # A stall lets holds on NATS run out, and their messages come again.
        if is_healthy and plan.queue != "nats" and (
                left or any(statuses.values())):
            raise Finding(f"the line has failed, and left {len(left)} messages")

    def check_exactly_once(self, output: str) -> None:
        lines = Counter(output.splitlines(keepends=True))
        surplus = lines - Counter(map(self.format_message, self.numbers))
        # A job may be stopped after it has pushed its copy into the retry
        # queue.  Then there are two messages, and each has its line.
        is_stopped = self.plan.fault != "none" or self.plan.has_small_disk
        if self.plan.retries == "queue" and is_stopped:
            surplus -= Counter(map(self.format_message, self.retried_numbers))
        if surplus:
            raise Finding(f"the file has {surplus.total()} torn or repeated "
                          "lines")

    def check_whole_lines(self, output: str) -> None:
        torn = set(output.splitlines(keepends=True)) - \
            set(map(self.format_message, self.numbers))
        if torn:
            raise Finding(f"the full disk has left {len(torn)} torn lines")

    def excuse(self, lost: set[int]) -> list[str]:
        """Return the names of the exceptions that permit this loss."""
        plan = self.plan
        if not lost:
            return []
        # Only a machine that stalls makes a filter so late.
        if plan.habit == "filter" and \
                time.monotonic() - self.began > LINGER_S and \
                "output may be missing" in self.shell.read_errors():
            return ["late"]
        losses = [loss for loss in LOSSES
                  if loss.applies(plan) and loss.fits(plan, lost)]
        limit = sum(loss.limit(plan) for loss in losses)
        if len(lost) > limit:
            raise Finding(f"{len(lost)} of {plan.count} messages are lost, and "
                          f"{limit} may be: {sorted(lost)[:10]}")
        # The exceptions lose output, but only an option can lose a job.
        undone = lost - set(map(int, read_text(self.notes / "done").split()))
        if undone and plan.has_command and plan.option not in ("once",
                                                               "no-sync"):
            raise Finding(f"these jobs are lost: {sorted(undone)[:10]}")
        return [loss.name for loss in losses]

    def run(self) -> list[str]:
        mover = self.start_mover() if self.plan.retries == "queue" else None
        self.prepare()
        try:
            statuses = self.play()
        finally:
            if self.cluster is not None:
                self.cluster.recover()
        if mover is not None:
            self.stop_mover(mover)
        self.shell.typed.append(f"# {statuses}")
        left = self.find_numbers(self.drain_queue())
        output = self.read_output()
        self.check_statuses(statuses, left)
        if self.plan.mode.startswith("into"):
            self.check_exactly_once(output)
        elif self.plan.destination == "full-disk" and self.plan.fault == "none":
            self.check_whole_lines(output)
        seen = set(left + self.find_numbers(output))
        done = set(map(int, read_text(self.notes / "done").split()))
        stored = self.count_stored(statuses, seen | done)
        return self.excuse(set(range(1, stored + 1)) - seen)

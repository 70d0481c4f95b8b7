#!/usr/bin/env python3
"""same_on_nats.py URL SEED ...: the directory is the specification.

Each seed plays one random sequence of commands on a queue in a directory and
on a queue on the server at URL, and compares what a user can observe.  Message
numbers and the order between keys are not compared.  Two ages are the same if
they began in the same step.  Each comment that begins with "Listed" names a
difference that dsqueue-nats(7) lists.

Every third seed starts from an aged queue.  Its retries and its stuck key stay
until a purge, and its payloads are the only ones with spaces.

A payload is "NAME-KEY-STATUS-STATUS ...", with the exit status of each try.
Set OLD_SERVER=1 for version 2.9, which has no groups and cannot cancel.
"""

import bisect
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, TypeVar

T = TypeVar("T")

STEPS = 14
LIMIT_S = 90
OLD_SERVER = "OLD_SERVER" in os.environ
# Listed: a failing message delays its partition.  These keys have one each.
KEYS = ["", "", "a", "b", "c"]
# With so many partitions, the stuck key of an aged queue also has its own.
PARTITIONS = 14
AGED = str(Path(__file__).resolve().parent.parent / "support" / "aged.py")
PLANS = ["0", "0", "0", "1-0", "1-1-0", "65", "1-65", "1-1-1", "75-0"]

# Sets $status for the try $2 of payload $1.  Status 75 is given only once.
JUDGE = """judge() {
    echo "$1 $2" >>ran
    try=$2 IFS=-; set -- $1; unset IFS
    if [ $3 = 75 ] && [ -e $1.seen ]; then status=0; return; fi
    : >$1.seen
    eval "status=\\${$((try + 2))-0}"
}
"""
COMMAND = JUDGE + 'read -r job; judge $job $Q_ATTEMPT; exit $status'
ARGUMENT = JUDGE + 'judge $0 $Q_ATTEMPT; exit $status'
WORKER = JUDGE + """while read -r line; do
    job=${line#*'"payload":"'} try=${line#*'"attempt":'} tag=${line#*'"tag":'}
    [ "$tag" != "$line" ] || tag=${line#*'"seq":'}
    judge ${job%%'"'*} ${try%%[!0-9]*}
    echo ${tag%%[!0-9]*} $status >&3
done"""
BLOCKED = 'echo "$0 $Q_ATTEMPT" >>ran; read -r _ <>gate'
CONSUMERS: list[tuple[list[str], str]] = [
    ([], ""), (["-m"], ""), (["-o", "%s %k\\n"], ""),
    ([], COMMAND), (["-P3"], COMMAND), (["-r1"], COMMAND), (["-m"], COMMAND),
    (["-x", "-P8", "--strict-hold"], ARGUMENT), (["-b3"], "cat >>ran"),
    (["--worker", "-J", "-P2"], WORKER), (["--worker", "-J", "-b4"], WORKER),
]


class Difference(Exception):
    """The two queues have not done the same."""


def is_aged(payload: str) -> bool:
    return not payload.startswith("m")


def get_key(payload: str) -> str:
    if is_aged(payload):
        return payload.split()[1].strip("-")
    return payload.split("-")[1]


def sort_by_key(lines: Iterable[str]) -> list[str]:
    """Keep the order within each key, and of the tries of each message."""
    def get_place(line: str) -> str:
        return get_key(line) or line.split()[2 if is_aged(line) else 0]
    return sorted(lines, key=get_place)


def wait_until(condition: Callable[[], bool], limit_s: int = LIMIT_S) -> bool:
    end = time.monotonic() + limit_s
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(0.02)
    return True


class Side:
    """One of the two queues.  In a command, the word Q stands for its name."""

    def __init__(self, queue: str, home: Path, log: list[str]) -> None:
        self.queue = queue
        self.home = home
        self.log = log
        self.first_numbers: dict[str, str] = {}  # for each payload
        home.mkdir()
        os.mkfifo(home / "gate")
        (home / "ran").touch()

    def expand(self, words: Iterable[str]) -> list[str]:
        command = [self.queue if word == "Q" else word for word in words]
        self.log.append(" ".join(w.split("\n")[0][:40] for w in command))
        return command

    def run(self, *words: str, text: str = "") -> tuple[int, list[str]]:
        done = subprocess.run(self.expand(words), cwd=self.home, input=text,
                              capture_output=True, text=True, check=False,
                              timeout=LIMIT_S)
        self.log[-1] += f" -> {done.returncode} {done.stderr!r}"
        return done.returncode, done.stdout.splitlines()

    def read_json(self, *words: str) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.run(*words)[1]]

    @contextmanager
    def start(self, *words: str) -> Iterator["subprocess.Popen[bytes]"]:
        with open(self.home / "ran", "ab") as ran, subprocess.Popen(
                self.expand(words), cwd=self.home, stdout=ran) as process:
            try:
                yield process
            finally:
                process.kill()

    def read_ran(self) -> list[str]:
        return (self.home / "ran").read_text().splitlines()

    def take_ran(self) -> list[str]:
        lines = self.read_ran()
        (self.home / "ran").write_text("")
        self.log.append(f"    ran {lines}")
        return sort_by_key(lines)

    def find_numbers(self, group: str, states: str) -> dict[str, str]:
        return {m["payload"]: str(m["seq"]) for m in
                self.read_json("qctl", "dump", group, "-S", states, "Q")}


class Play:
    """The sequence of one seed."""

    def __init__(self, url: str, seed: int, home: Path) -> None:
        self.random = random.Random(seed)
        self.log: list[str] = []
        self.local = Side("./q", home / "local", self.log)
        self.remote = Side(f"{url}/q{seed}", home / "remote", self.log)
        most = 1 if OLD_SERVER else 2
        self.groups = ["main", "audit"][:self.random.choice([1, 1, 1, most])]
        self.seed = seed
        self.is_stuck = seed % 3 == 0
        if self.is_stuck:
            self.groups = ["main"]
        self.refusals: list[str] = []
        self.step_times: list[float] = []
        self.stored_again: set[str] = set()
        self.group = "-gmain"
        self.names = 0
        self.ids: list[str] = []

    def compare(self, act: Callable[[Side], T]) -> T:
        want, got = act(self.local), act(self.remote)
        if got != want:
            raise Difference(f"directory: {want}\nserver:    {got}")
        return want

    def compare_command(self, *words: str, text: str = "") -> None:
        self.compare(lambda side: side.run(*words, text=text))

    def compare_look(self, look: Callable[[Side], object]) -> None:
        """A server takes a moment to remove an acknowledged message."""
        want = look(self.local)
        start = len(self.log)
        if not wait_until(lambda: look(self.remote) == want, 5):
            del self.log[start:]
            self.compare(look)

    def list_waiting(self) -> list[str]:
        jobs = self.local.find_numbers(self.group, "ready,delayed")
        return [job for job in jobs if not is_aged(job)]

    def age(self) -> None:
        self.compare_command(AGED, f"--seed={self.seed}", "--without=delayed",
                             "Q", "100")
        self.check_contents()
        self.compare(lambda side: sort_by_key(
            side.run("qpop", "-aP3", "-b9", "Q", "cat")[1]))

    def make_records(self, with_ids: bool) -> str:
        text = ""
        for _ in range(self.random.randint(1, 6)):
            self.names += 1
            key = self.random.choice(KEYS)
            record = {"payload":
                      f"m{self.names}-{key}-{self.random.choice(PLANS)}"}
            if key:
                record["key"] = key
            if with_ids and self.random.random() < 0.5:
                record["id"] = self.choose_id()
            text += json.dumps(record) + "\n"
        self.log.append(text)
        return text

    def choose_id(self) -> str:
        if self.ids and self.random.random() < 0.6:
            return self.random.choice(self.ids)
        self.ids.append(f"id{self.names}")
        return self.ids[-1]

    # Producers

    def push_records(self) -> None:
        self.compare_command("qpush", "-J", "Q", text=self.make_records(True))

    def push_operand(self) -> None:
        self.names += 1
        self.compare_command("qpush", "-ka", "-i", self.choose_id(), "Q",
                             f"m{self.names}-a-{self.random.choice(PLANS)}")

    # Consumers

    def choose_consumer(self) -> list[str]:
        options, script = self.random.choice(CONSUMERS)
        command = ["sh", "-c", script] if script else []
        return ["-q", self.group, *options, "Q", *command]

    def drain(self) -> None:
        words = self.choose_consumer()

        def act(side: Side) -> object:
            with side.start("qpop", "-a", *words) as qpop:
                return qpop.wait(LIMIT_S), side.take_ran()
        self.compare(act)

    def follow(self) -> None:
        """A consumer is idle for a while, gets more, and is ended."""
        words, text = self.choose_consumer(), self.make_records(False)
        idle_s = self.random.choice([0, 0.05, 0.05, 1.2])

        def act(side: Side) -> object:
            with side.start("qpop", "-f", *words) as qpop:
                time.sleep(idle_s)
                side.run("qpush", "-J", "Q", text=text)
                side.run("qctl", "close", "Q")
                status = qpop.wait(LIMIT_S)
            return status, side.run("qctl", "open", "Q"), side.take_ran()
        self.compare(act)

    def follow_paused(self) -> None:
        """A closed queue keeps its consumer until it is resumed and empty."""
        words, text = self.choose_consumer(), self.make_records(False)

        def act(side: Side) -> object:
            side.run("qctl", "set", "Q", "paused=yes")
            side.run("qpush", "-J", "Q", text=text)
            with side.start("qpop", "-f", *words) as qpop, \
                    side.start("qctl", "wait", self.group, "Q") as waiter:
                side.run("qctl", "close", "Q")
                seen = [side.run("qctl", "wait", "-W0.3", self.group, "Q"),
                        side.read_ran(), qpop.poll(), waiter.poll()]
                side.run("qctl", "set", "Q", "paused=no")
                seen += [qpop.wait(LIMIT_S), waiter.wait(LIMIT_S)]
            return seen, side.run("qctl", "open", "Q"), side.take_ran()
        self.compare(act)

    def stop_worker(self) -> None:
        """All that can run at once does.  More comes while the worker stops."""
        running = len({get_key(job) or job for job in self.list_waiting()})
        text, impatient = self.make_records(False), self.random.random() < 0.5
        if running == 0:
            return

        def act(side: Side) -> object:
            with open(side.home / "gate", "r+b", buffering=0) as gate, \
                    side.start("qpop", "-qfx", "-r0", "-P64", self.group, "Q",
                               "sh", "-c", BLOCKED) as qpop:
                wait_until(lambda: len(side.read_ran()) >= running)
                qpop.send_signal(signal.SIGTERM)
                status = Path(f"/proc/{qpop.pid}/status")
                wait_until(lambda: f"ShdPnd:\t{0:016}" in status.read_text())
                side.run("qpush", "-J", "Q", text=text)
                if impatient:
                    qpop.send_signal(signal.SIGTERM)
                else:
                    gate.write(b"\n" * running)
                return qpop.wait(LIMIT_S), side.take_ran()
        self.compare(act)

    def lease(self) -> None:
        verbs = [["ack"], ["ack"], ["nack"], ["nack", "-D0"],
                 ["nack", "--dead"]]
        fates = {job: self.random.choice(verbs) for job in self.list_waiting()}

        def act(side: Side) -> object:
            lines = side.run("qpop", "-al1h", "-o%s\t%a\\n", self.group, "Q")[1]
            figures = self.read_figures(side)
            # Listed: a message that waits for a retry counts as in flight.
            # So does one that was put back, and a paused queue keeps those.
            seen: list[object] = []
            if lines:
                seen += [figures["ready"],
                         figures["in_flight"] + figures["delayed"]]
            for attempt, job, receipt in sorted(
                    line.split("\t")[::-1] for line in lines):
                if attempt != "1":
                    seen += side.run("qctl", "extend", "-l2h", "Q", receipt)
                seen += [job, attempt,
                         side.run("qctl", *fates[job], "Q", receipt)]
            return seen
        self.compare(act)

    # Administration

    def cancel(self) -> None:
        # Listed: a message that was put back counts as in flight.
        jobs = sorted(self.remote.find_numbers(self.group, "ready"))
        if jobs and not OLD_SERVER:
            job = self.random.choice(jobs)
            self.compare(lambda side: side.run(
                "qctl", "cancel", "Q", "9999",
                side.find_numbers(self.group, "ready,delayed")[job]))

    def purge(self) -> None:
        # Listed: a purge also frees some ids of acknowledged messages.
        waiting = self.local.read_json("qctl", "dump", "Q")
        self.ids = [m["id"] for m in waiting if m["id"] in self.ids]
        self.compare_command("qctl", "purge", "Q")
        self.is_stuck = False

    def edit(self) -> None:
        dumps = {side: "\n".join(side.run("qctl", "dump", "Q")[1])
                 for side in (self.local, self.remote)}
        self.stored_again.update(self.list_waiting())
        self.purge()
        self.compare(lambda side: side.run("qpush", "-J", "Q",
                                           text=dumps[side]))

    def treat_dead(self) -> None:
        jobs = sorted(self.local.find_numbers(self.group, "dead"))
        if not jobs:
            return
        job = self.random.choice(jobs)
        # Listed: a requeued message is the last of its key.
        alone = get_key(job) not in set(map(get_key, self.list_waiting())) - {""}
        verb = "rm"
        # Listed: a closed queue refuses requeues, as does one with groups.
        allowed = len(self.groups) == 1 and "closed=yes" not in self.refusals
        if alone and allowed and not is_aged(job):
            verb = "requeue"
            self.stored_again.add(job)
        self.compare_command("qctl", "dead", verb, self.group, "-m",
                             f"^{job}$", "Q")
        self.wait_for(job)

    def wait_for(self, job: str) -> None:
        self.compare_look(lambda side: side.run(
            "qctl", "wait", "-W0", self.group, "Q", side.first_numbers[job]))

    def wait_for_some(self) -> None:
        jobs = sorted(self.local.first_numbers)
        for job in self.random.sample(jobs, min(3, len(jobs))):
            self.wait_for(job)

    def move_and_return(self) -> None:
        remote = self.random.random() < 0.5
        self.stored_again.update(self.list_waiting())

        def act(side: Side) -> object:
            other = side.queue + "-other" if remote else "./other"
            side.run("qctl", "create", other,
                     *["partitions=1"] * other.startswith("nats:"))
            seen = [side.run("qctl", "move", "Q", other)]
            wait_until(lambda: not side.run("qctl", "dump", "Q")[1], 5)
            return seen, side.run("qctl", "move", other, "Q"), side.run(
                "qctl", "rm", other)
        self.compare(act)

    def refuse_work(self) -> None:
        self.refusals = self.random.choice([
            ["paused=yes"], ["closed=yes"], ["paused=yes", "closed=yes"]])
        self.compare_command("qctl", "set", "Q", *self.refusals)
        for step in self.random.sample([
                self.push_operand, self.drain, self.lease, self.treat_dead,
                self.inspect], 3):
            step()
            self.check_contents()
        self.refusals = []
        self.compare_command("qctl", "set", "Q", "paused=no", "closed=no",
                             f"tries={self.random.randint(2, 4)}")

    def maintain(self) -> None:
        self.compare_command("qctl", "repair", "Q")
        # Listed: these are refused.
        verb = self.random.choice([
            "compact Q", "verify Q", "kick Q 1", "nack Q 1", "group add Q x",
            "group rm Q main", "group reset Q main from=oldest"])
        if self.remote.run("qctl", *verb.split())[0] != 78:
            raise Difference(f"qctl {verb} was not refused")

    def inspect(self) -> None:
        def look(side: Side) -> object:
            info = side.read_json("qctl", "info", "-J", "Q")[0]["attributes"]
            return [
                [info[name] for name in ("tries", "closed", "paused")],
                sort_by_key(side.run("qctl", "peek", "-a", self.group, "Q")[1]),
                sorted(side.run("qctl", "dead", "peek", "-a", self.group,
                                "Q")[1]),
                len(side.run("qctl", "ls", "-a", self.group, "Q")[1]),
                len(side.run("qctl", "group", "ls", "Q")[1]),
                side.run("qctl", "wait", "-W0", self.group, "Q"),
                # Listed: a message with no try left shows 0, not signal 9.
                sorted((m["payload"], m["tries"], m["reason"],
                        0 if m.get("signal") == 9 else m["status"])
                       for m in side.read_json("qctl", "dead", "ls", "-aJ",
                                               self.group, "Q"))]
        self.compare_look(look)

    def check_contents(self) -> None:
        def look(side: Side) -> object:
            figures = side.read_json("qdepth", "-J", "Q")[0]
            counts = [figures[name] for name in ("depth", "dead", "paused")]
            return counts, sort_by_key(
                f"{m['payload']} {m.get('key')} " +
                (m["id"] if m["id"].startswith("id") else "")
                for m in side.read_json("qctl", "dump", "Q"))
        self.compare_look(look)
        for side in self.local, self.remote:
            numbers = side.find_numbers(self.group,
                                        "ready,in-flight,delayed,dead")
            side.first_numbers = numbers | side.first_numbers

    def read_figures(self, side: Side) -> dict[str, Any]:
        return dict(side.read_json("qdepth", "-J", self.group,
                                   "Q")[0]["groups"][0])

    def find_steps(self, side: Side, name: str) -> set[int]:
        """In which steps may this age have begun?  -1 stands for no age."""
        earliest = time.time() - 0.002
        age = self.read_figures(side)[name]
        latest = time.time() + 0.002
        if not age:
            return {-1}
        return set(range(bisect.bisect(self.step_times, earliest - age),
                         bisect.bisect(self.step_times, latest - age) + 1))

    def check_ages(self) -> None:
        # Listed: the age of a message begins when the server stores it.
        if self.stored_again.intersection(self.list_waiting()):
            return
        names = ["oldest_seconds"]
        # Listed: a message that was put back counts as in flight.
        if (self.read_figures(self.local)["ready"] ==
                self.read_figures(self.remote)["ready"]):
            names.append("oldest_ready_seconds")
        for name in names:
            want = self.find_steps(self.local, name)
            got = self.find_steps(self.remote, name)
            if want.isdisjoint(got):
                raise Difference(f"{name} began in step {want} in the "
                                 f"directory, and in {got} on the server")

    def choose_step(self) -> Callable[[], None]:
        steps = [self.push_records] * 4 + [
            self.drain, self.lease, self.push_operand, self.treat_dead,
            self.refuse_work] * 2 + [
            self.stop_worker, self.maintain, self.inspect, self.wait_for_some]
        if not self.is_stuck:
            steps += [self.follow, self.follow_paused]
        # Listed: with several groups nothing can be discarded.
        if len(self.groups) == 1:
            steps += [self.cancel, self.purge]
        if len(self.groups) == 1 and not self.is_stuck:
            steps += [self.edit, self.move_and_return]
        return self.random.choice(steps)

    def take_step(self, step: Callable[[], None]) -> None:
        self.group = "-g" + self.random.choice(self.groups)
        self.step_times.append(time.time())
        self.log.append(f"--- {len(self.step_times)}: {step.__name__}")
        step()
        self.check_contents()
        self.check_ages()

    def play(self) -> None:
        create = ["qctl", "create", "Q", "tries=3", "backoff=0",
                  "dedup-time=1h", "groups=" + ",".join(self.groups)]
        self.local.run(*create)
        self.remote.run(*create, f"partitions={PARTITIONS}")
        if self.is_stuck:
            self.take_step(self.age)
        self.take_step(self.push_records)
        for _ in range(STEPS):
            self.take_step(self.choose_step())
        for step in self.drain, self.inspect, self.wait_for_some:
            self.take_step(step)


def main() -> int:
    failures = 0
    for seed in sys.argv[2:]:
        with tempfile.TemporaryDirectory() as home:
            play = Play(sys.argv[1], int(seed), Path(home))
            try:
                play.play()
                print(f"seed {seed} is the same", flush=True)
            except (Difference, subprocess.TimeoutExpired) as error:
                print(*play.log, f"seed {seed} differs:", error, sep="\n",
                      flush=True)
                failures += 1
            with suppress(subprocess.TimeoutExpired):
                play.remote.run("qctl", "rm", "Q")
    print(f"{len(sys.argv) - 2} seeds, {failures} with a difference")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())

"""Kill a chain of three stages again and again; see queue_chain.sh.

usage: queue_chain.py kill|powercut seed faults seconds

Messages "KEY NUMBER" pass from disk/a to disk/d.  In the end disk/d must hold
each of them, nothing else, and the first copies of each key in their order.
For power cuts, this runs in a net of partsim.
"""

import os
import random
import signal
import subprocess
import sys
import time

QUEUES = [f"disk/{name}" for name in "abcd"]
KEYS = 12
MESSAGES_PER_ROUND = 20
PATIENCE_S = 300
WORKER = "sh -c 'while read -r m; do echo \"$m\"; echo 0 >&3; done'"
STAGES = [
    "qpop -a -J {} | qpush -J {}",
    "qpop -a {} | qpush -F 1 {}",
    "qpop -a -x {} echo | qpush -F 1 {}",
    "qpop -a -P 3 -b 4 {} cat | qpush -F 1 {}",
    "qpop -k -P 3 -x {} echo | qpush -F 1 {}",
    "qpop -a -P 2 --worker {} " + WORKER + " | qpush -F 1 {}",
]


def run(*words: str, text: str = "") -> str:
    return subprocess.run(words, input=text, stdout=subprocess.PIPE, text=True,
                          check=True, timeout=PATIENCE_S).stdout


class Trial:
    def __init__(self, cuts_power: bool, seed: int) -> None:
        self.cuts_power = cuts_power
        self.random = random.Random(seed)
        self.host = ["partsim", "exec", "n1"] if cuts_power else []
        self.pushed: list[str] = []
        if cuts_power:
            run("partsim", "disk", "n1", "disk")
        else:
            os.mkdir("disk")
        for queue in QUEUES:
            run(*self.host, "qctl", "create", queue, "tries=0")

    def push(self) -> None:
        lines = [f"{self.random.randrange(KEYS)} {len(self.pushed) + i}\n"
                 for i in range(MESSAGES_PER_ROUND)]
        run(*self.host, "qpush", "-F", "1", QUEUES[0], text="".join(lines))
        self.pushed += lines

    def start_chain(self) -> "subprocess.Popen[bytes]":
        stages = [self.random.choice(STAGES).format(*pair)
                  for pair in zip(QUEUES, QUEUES[1:])]
        script = "echo >&2; " + " | ".join(stages)
        chain = subprocess.Popen([*self.host, "sh", "-c", script], bufsize=0,
                                 stdin=subprocess.DEVNULL,
                                 stderr=subprocess.PIPE)
        # A chain that began after the power cut would have the old boot id.
        assert chain.stderr is not None
        chain.stderr.readline()
        return chain

    def strike(self, chain: "subprocess.Popen[bytes]") -> bool:
        """Cause the fault.  Return whether it has hit a process."""
        choice = self.random.getrandbits(128)
        if self.cuts_power:
            reply = run("partsim", "powercut", "n1")
            os.environ["DSUTILS_BOOT_ID"] = f"{choice:032x}"
            return "processes=0" not in reply
        path = f"/proc/{chain.pid}/task/{chain.pid}/children"
        with open(path, encoding="ascii") as file:
            programs = file.read().split()
        if not programs:
            return False
        try:
            os.kill(int(programs[choice % len(programs)]), signal.SIGKILL)
        except ProcessLookupError:
            return False
        return True

    def play_round(self, window_s: float) -> bool:
        self.push()
        chain = self.start_chain()
        time.sleep(self.random.uniform(0, window_s))
        has_hit = self.strike(chain)
        # Standard error ends only with the last orphaned command.
        chain.communicate(timeout=PATIENCE_S)
        return has_hit

    def check(self) -> int:
        """Finish the work, and judge it.  Return the number of repeats."""
        errors = self.start_chain().communicate(timeout=PATIENCE_S)[1]
        arrived = run(*self.host, "qpop", "-a", QUEUES[-1]).splitlines(True)
        missing = set(self.pushed) - set(arrived)
        foreign = set(arrived) - set(self.pushed)
        if missing or foreign:
            sys.exit(f"{len(missing)} messages are missing, and "
                     f"{len(foreign)} were never pushed; {errors.decode()}")
        latest: dict[int, int] = {}
        for line in dict.fromkeys(arrived):
            key, number = map(int, line.split())
            if number < latest.get(key, 0):
                sys.exit(f"key {key}: {number} came after {latest[key]}")
            latest[key] = number
        return len(arrived) - len(self.pushed)


def main() -> None:
    fault = sys.argv[1]
    seed, wanted, seconds = map(int, sys.argv[2:])
    end = time.monotonic() + seconds
    trial = Trial(fault == "powercut", seed)
    hits = 0
    window_s = 0.05
    while hits < wanted and time.monotonic() < end:
        # On any machine, the window comes to cover a whole run of the chain.
        if trial.play_round(window_s):
            hits += 1
            window_s *= 1.1
        else:
            window_s = max(0.6 * window_s, 0.02)
    repeats = trial.check()
    print(f"{hits} {fault}s, {len(trial.pushed)} messages, {repeats} repeats")


if __name__ == "__main__":
    main()

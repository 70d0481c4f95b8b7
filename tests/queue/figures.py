#!/usr/bin/env python3
"""figures.py SEED STEPS: compare the figures of qdepth with a model.

The queue q is aged in the current directory, and then gets random verbs.  After
each verb, its JSON and its metrics are checked.  unit/queue_model_test.c does
the same for the library, with several groups and with blocked keys.
"""

import json
import random
import re
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

AGED = Path(__file__).resolve().parent.parent / "support" / "aged.py"
PAYLOAD = 1000
OVERHEAD = 130      # The headers and the key of a message need no more.
PUSH_HEADER = 48    # The estimate of live bytes may keep this of each push.
UNFINISHED = ("ready", "in_flight", "delayed")
STATE_OF_KIND = {"done": "finished", "dead": "dead", "retry": "delayed",
                 "delayed": "delayed", "stuck": "ready", "ready": "ready"}

Span = tuple[float, float]      # A time between these two.


@dataclass
class Message:
    state: str
    pushed: Span
    ready: Span
    receipt: str = ""
    has_key: bool = False   # This is known once it has had a receipt.


def run(*words: object) -> str:
    result = subprocess.run([str(word) for word in words], text=True,
                            stdout=subprocess.PIPE, check=False)
    assert result.returncode in (0, 1), words
    return result.stdout


class Model:
    def __init__(self, seed: int) -> None:
        began = time.time()
        run("qctl", "create", "q", "segment=64k", "tries=0")
        lines = run(AGED, "--seed", seed, "--postpone", "--bytes", PAYLOAD,
                    "q", 200).splitlines()
        span = (began, time.time())
        self.messages = [Message(STATE_OF_KIND[line.split()[0]], span, span)
                         for line in lines]
        self.dice = random.Random(seed)
        self.paused = False

    def having(self, *states: str) -> list[Message]:
        return [m for m in self.messages if m.state in states]

    def choose(self, *states: str) -> list[tuple[int, Message]]:
        found = [(seq, m) for seq, m in enumerate(self.messages)
                 if m.state in states]
        return self.dice.sample(found, min(2, len(found)))

    def push(self) -> None:
        began, delayed = time.time(), self.dice.random() < 0.4
        run("qpush", *(["-D", "1d"] if delayed else []), "q",
            *["x" * PAYLOAD] * 4)
        span = (began, time.time())
        state = "delayed" if delayed else "ready"
        self.messages += [Message(state, span, span) for _ in range(4)]

    def pop(self) -> None:
        for line in run("qpop", "-qJ", "-n", 3, "q").splitlines():
            self.messages[json.loads(line)["seq"]].state = "finished"

    def lease(self) -> None:
        for line in run("qpop", "-qJ", "-n", 5, "-l", "1h", "q").splitlines():
            record = json.loads(line)
            message = self.messages[record["seq"]]
            message.state, message.receipt = "in_flight", record["receipt"]
            message.has_key = "key" in record

    def settle(self) -> None:
        for _, message in self.choose("in_flight"):
            fates = [("ack", "finished"), ("nack", "ready"),
                     ("nack --dead", "dead")]
            # A message that is delayed and also blocked can count as either.
            if not message.has_key:
                fates.append(("nack -D 1d", "delayed"))
            verb, message.state = self.dice.choice(fates)
            run("qctl", *verb.split(), "q", message.receipt)
            # A message that comes back may count from its push again.
            message.ready = (message.pushed[0], message.ready[1])

    def requeue(self) -> None:
        for seq, message in self.choose("dead"):
            run("qctl", "dead", "requeue", "q", seq)
            # A requeue also ends the first delay, if that would still last.
            message.state = "ready"
            message.ready = (message.pushed[0], time.time())

    def kick(self) -> None:
        for seq, message in self.choose("delayed"):
            began = time.time()
            run("qctl", "kick", "q", seq)
            message.state, message.ready = "ready", (began, time.time())

    def cancel(self) -> None:
        for seq, message in self.choose(*UNFINISHED):
            run("qctl", "cancel", "q", seq)
            message.state = "finished"

    def pause(self) -> None:
        self.paused = not self.paused
        run("qctl", "set", "q", "paused=yes" if self.paused else "paused=no")

    def compact(self) -> None:
        run("qctl", "compact", "q")

    def repair(self) -> None:
        run("qctl", "repair", "q")

    def purge(self) -> None:
        run("qctl", "purge", "q")
        for message in self.having(*UNFINISHED):
            message.state = "finished"


def check_age(age: float | None, times: list[Span], look: Span) -> None:
    if age is None or not times:
        assert age is None and not times
        return
    rounding = 0.02
    assert age >= look[0] - min(latest for _, latest in times) - rounding
    assert age <= look[1] - min(earliest for earliest, _ in times) + rounding


def check_json(model: Model) -> dict[str, Any]:
    began = time.time()
    said: dict[str, Any] = json.loads(run("qdepth", "-J", "q"))
    look = (began, time.time())
    print(said)
    group, unfinished = said["groups"][0], model.having(*UNFINISHED)
    depth, pushed = len(unfinished), len(model.messages)
    for state in (*UNFINISHED, "dead"):
        assert group[state] == len(model.having(state)), state
    for figures in (said, group):
        assert (figures["depth"], figures["dead"]) == (depth, group["dead"])
        check_age(figures["oldest_seconds"],
                  [m.pushed for m in unfinished], look)
        check_age(figures["oldest_ready_seconds"],
                  [m.ready for m in model.having("ready")], look)
    assert (said["pushed"], said["finished"]) == (pushed, pushed - depth)
    assert said["paused"] == model.paused
    assert said["damaged"] + said["consumers"] + said["producers_waiting"] == 0
    assert said["in_rate"] <= pushed and said["out_rate"] <= 2 * pushed
    assert (said["drain_seconds"] == 0) == (depth == 0)
    pushes = len({message.pushed for message in model.messages})
    overhead = said["live_bytes"] - depth * PAYLOAD
    assert 0 <= overhead <= depth * OVERHEAD + pushes * PUSH_HEADER
    on_disk = sum(file.stat().st_size for file in Path("q").glob("*/*"))
    assert abs(said["disk_bytes"] - on_disk) < 8192, on_disk
    return said


def check_metrics(said: dict[str, Any], counters: dict[str, float]) -> None:
    text = run("qdepth", "-o", "prom", "q")
    sample = r'^queue_(\w+)\{.*?(?:(?:state|kind)="(\w+)")?\} (.*)$'
    metrics = {label or name: float(value)
               for name, label, value in re.findall(sample, text, re.M)}
    for name in (*UNFINISHED, "dead", "depth", "blocked_keys"):
        assert metrics[name] == said["groups"][0][name], name
    for name, member in (("paused", "paused"), ("live", "live_bytes"),
                         ("pushed_total", "pushed"),
                         ("finished_total", "finished")):
        assert metrics[name] == said[member], name
    for name in re.findall(r"^# TYPE queue_(\w+) counter$", text, re.M):
        assert metrics[name] >= counters.get(name, 0), f"{name} fell"
        counters[name] = metrics[name]


def main() -> None:
    model, steps = Model(int(sys.argv[1])), int(sys.argv[2])
    verbs = [model.push, model.pop, model.lease, model.settle, model.settle,
             model.requeue, model.kick, model.cancel, model.pause, model.pause,
             model.compact, model.repair]
    counters: dict[str, float] = {}
    for step in range(steps):
        if step % len(verbs) == 0:
            model.dice.shuffle(verbs)
        verb = model.purge if step == steps // 2 else verbs[step % len(verbs)]
        print(f"step {step}: {verb.__name__}", flush=True)
        verb()
        check_metrics(check_json(model), counters)


if __name__ == "__main__":
    main()

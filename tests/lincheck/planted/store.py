"""store.py NODE DIR [BUG]: a small Raft store; one JSON line per connection.

Request: {"f": read|write|cas|add|members, "key": K, "value": V}.
Reply: {"type": ok|fail|info, "value": V}.
"""
import asyncio
import json
import os
import random
import sys
from time import monotonic
from typing import Any

BUGS = ("local-read", "follower-read", "early-ack", "no-fsync",
        "vote-any-log", "quorum-of-live", "accept-old-term", "no-replay")
HOSTS = os.environ.get("PLANTED_HOSTS", "n1 n2 n3").split()
PORT = 7468
Msg = dict[str, Any]


class Node:
    def __init__(self, me: str, folder: str, bug: str) -> None:
        self.me, self.bug = me, bug
        self.peers = [h for h in HOSTS if h != me]
        self.term, self.vote, self.leader, self.done = 0, "", False, 0
        self.log: list[Msg] = [{"term": 0}]
        self.data: Msg = {}
        self.down: set[str] = set()
        self.waiting: dict[tuple[int, int], asyncio.Future[Msg]] = {}
        self.wal = open(folder + "/wal", "a+b")
        self.wal.seek(0)
        size = 0
        for line in self.wal:
            try:
                self.term, self.vote, at, new = json.loads(line[:-1])
            except ValueError:
                break
            if bug != "no-replay":
                self.log[at:] = new
            size += len(line)
        self.wal.truncate(size)
        os.fsync(self.wal.fileno())
        os.fsync(os.open(folder, os.O_RDONLY))
        self.reset()

    def reset(self) -> None:
        self.due = monotonic() + random.uniform(0.3, 0.6)

    def save(self, *new: Msg, at: int = 0) -> None:
        at = at or len(self.log)
        self.log[at:] = new
        self.wal.write(json.dumps([self.term, self.vote, at, new]).encode() + b"\n")
        self.wal.flush()
        if self.bug != "no-fsync":
            os.fsync(self.wal.fileno())

    def see(self, term: int) -> None:
        if term > self.term:
            self.term, self.vote, self.leader = term, "", False
            self.save()

    def apply(self, m: Msg) -> Msg:
        f, key, value = m.get("f"), str(m.get("key")), m.get("value", [])
        if f == "read":
            value = self.data.get(key)
        elif f == "members":
            value = list(self.data.get(key, []))
        elif f == "write":
            self.data[key] = value
        elif f == "add":
            self.data.setdefault(key, []).append(value)
        elif f == "cas" and self.data.get(key) == value[0]:
            self.data[key] = value[1]
        else:
            return {"type": "fail"}
        return {"type": "ok", "value": value}

    def commit(self, upto: int) -> None:
        while self.done < upto:
            self.done += 1
            entry = self.log[self.done]
            reply = self.apply(entry)
            waiter = self.waiting.pop((self.done, entry["term"]), None)
            if waiter and not waiter.done():
                waiter.set_result(reply)

    async def call(self, peer: str, **m: Any) -> Msg:
        try:
            async with asyncio.timeout(0.25):
                r, w = await asyncio.open_connection(peer, PORT)
                try:
                    w.write(json.dumps(m).encode() + b"\n")
                    reply: Msg = json.loads(await r.readline())
                finally:
                    w.close()
        except (OSError, ValueError):
            self.down.add(peer)
            return {}
        self.down.discard(peer)
        self.see(reply["term"])
        return reply

    def last(self) -> list[int]:
        return [self.log[-1]["term"], len(self.log)]

    async def canvass(self, peer: str, term: int) -> None:
        r = await self.call(peer, f="vote", term=term, who=self.me, last=self.last())
        if r.get("ok") and self.term == term and not self.leader:
            self.leader = True
            self.save({"term": term})
            await asyncio.gather(*(self.feed(p, term) for p in self.peers))

    async def feed(self, peer: str, term: int) -> None:
        at = len(self.log) - 1
        while self.term == term:
            new = self.log[at:at + 200]
            r = await self.call(peer, f="append", term=term, at=at, new=new,
                                prev=self.log[at - 1]["term"], done=self.done)
            if r.get("ok") and self.term == term:
                at += len(new)
                if self.log[at - 1]["term"] == term:
                    self.commit(at - 1)
            elif r:
                at = max(1, min(at - 100, r["size"]))
            await asyncio.sleep(0.03)

    async def handle(self, m: Msg) -> Msg:
        if m["f"] in ("vote", "append"):
            self.see(m["term"])
            ok, term = m["term"] == self.term, self.term
            if m["f"] == "vote":
                ok &= self.vote in ("", m["who"])
                ok &= m["last"] >= self.last() or self.bug == "vote-any-log"
                if ok:
                    self.vote = m["who"]
                    self.save()
                    self.reset()
            elif ok or (self.bug == "accept-old-term" and not self.leader):
                self.reset()
                at, new, term = m["at"], m["new"], m["term"]
                ok = at <= len(self.log) and self.log[at - 1]["term"] == m["prev"]
                if ok:
                    if self.log[at:at + len(new)] != new:
                        self.save(*new, at=at)
                    self.commit(min(m["done"], at + len(new) - 1))
            return {"term": term, "ok": ok, "size": len(self.log)}
        read = m["f"] in ("read", "members")
        if read and self.bug == ("local-read" if self.leader else "follower-read"):
            return self.apply(m)
        if not self.leader:
            return {"type": "fail", "error": "not leader"}
        waiter = self.waiting[len(self.log), self.term] = asyncio.Future[Msg]()
        self.save({**m, "term": self.term})
        if self.bug == "early-ack" and m["f"] in ("write", "add"):
            return {"type": "ok", "value": m["value"]}
        if self.bug == "quorum-of-live" and len(self.down) == 2:
            self.commit(len(self.log) - 1)
        try:
            return await asyncio.wait_for(waiter, 0.8)
        except TimeoutError:
            return {"type": "info"}

    async def serve(self, r: asyncio.StreamReader, w: asyncio.StreamWriter) -> None:
        try:
            reply = await self.handle(json.loads(await r.readline()))
            w.write(json.dumps(reply).encode() + b"\n")
        except (ConnectionError, ValueError):
            pass
        finally:
            w.close()

    async def run(self) -> None:
        server = await asyncio.start_server(self.serve, self.me, PORT)
        async with server, asyncio.TaskGroup() as tasks:
            while True:
                await asyncio.sleep(0.03)
                if not self.leader and monotonic() > self.due:
                    self.term, self.vote = self.term + 1, self.me
                    self.save()
                    self.reset()
                    for peer in self.peers:
                        tasks.create_task(self.canvass(peer, self.term))


if __name__ == "__main__":
    if len(sys.argv) < 3 or "".join(sys.argv[3:]) not in ("", *BUGS):
        sys.exit(__doc__)
    asyncio.run(Node(sys.argv[1], sys.argv[2], "".join(sys.argv[3:])).run())

"""raft_failover.py raftnode|etcd: seconds from a leader's end to a write.

It runs on the host "?" of raft_failover.sh, cuts the leader off, and writes
through one of the other nodes.  A request to the lost leader may hang, so a
new one begins every 25 ms, and the first acknowledgement counts.  The client
uses no TLS, because its handshakes would take the processor from the nodes.
With --put it cuts nothing, and times one long write through a follower.
"""

import argparse
import base64
import contextlib
import json
import random
import re
import socket
import subprocess
import sys
import threading
import time

NODES = (1, 2, 3)
INTERVAL = 0.025
LIMIT = 15.0  # A slower failover counts as this many seconds.
SETTLE = 2.5  # The leader has led for so many seconds before the cut.
REST = 0.5  # The last write has so many seconds to reach every node.


def ask(node: int, request: str) -> str:
    """Return all that the node answers before it hangs up."""
    with socket.create_connection((f"10.77.0.{node}", 6379), LIMIT) as link:
        link.sendall(request.encode())
        return link.makefile().read()


class Raftnode:
    def leads(self, node: int) -> bool:
        return "\nserving:1" in ask(node, "INFO\r\nQUIT\r\n")

    def write(self, node: int, value: str = "v") -> bool:
        head = f"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n${len(value)}"
        return ask(node, f"{head}\r\n{value}\r\nQUIT\r\n").startswith("+OK")


class Etcd:
    def post(self, node: int, path: str, body: str) -> str:
        head = f"POST /v3/{path} HTTP/1.0\r\nContent-Length: {len(body)}"
        return ask(node, f"{head}\r\n\r\n{body}")

    def leads(self, node: int) -> bool:
        status = self.post(node, "maintenance/status", "{}")
        own = re.search(r'"member_id":("\d+")', status)
        return own is not None and f'"leader":{own[1]}' in status

    def write(self, node: int, value: str = "v") -> bool:
        encoded = base64.b64encode(value.encode()).decode()
        body = json.dumps({"key": "aw==", "value": encoded})
        return '"revision"' in self.post(node, "kv/put", body)


def find_steady_leader(store: Raftnode | Etcd) -> int:
    deadline = time.monotonic() + 120
    while time.monotonic() < deadline:
        time.sleep(0.2)
        with contextlib.suppress(OSError):
            leaders = [node for node in NODES if store.leads(node)]
            if len(leaders) != 1:
                continue
            settled = time.monotonic() + SETTLE
            if not all(store.write(node) for node in NODES):
                continue
            time.sleep(max(settled - time.monotonic(), REST))
            if store.leads(leaders[0]):
                return leaders[0]
    sys.exit("no steady leader")


def time_next_write(store: Raftnode | Etcd, node: int) -> float:
    begin = time.monotonic()
    done = threading.Event()

    def try_write() -> None:
        with contextlib.suppress(OSError):
            if store.write(node):
                done.set()

    while not done.is_set() and time.monotonic() - begin < LIMIT:
        threading.Thread(target=try_write, daemon=True).start()
        done.wait(INTERVAL)
    return time.monotonic() - begin


def time_long_write(store: Raftnode | Etcd, node: int, size: int) -> float:
    value = random.randbytes(size // 2).hex()
    begin = time.monotonic()
    while time.monotonic() - begin < LIMIT:
        with contextlib.suppress(OSError):
            if store.write(node, value):
                break
    return min(time.monotonic() - begin, LIMIT)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--put", type=int, metavar="BYTES")
    parser.add_argument("store", choices=["raftnode", "etcd"])
    parser.add_argument("verbs", nargs="*", help="for partsim, before the cut")
    args = parser.parse_args()
    store: Raftnode | Etcd = Etcd() if args.store == "etcd" else Raftnode()
    leader = find_steady_leader(store)
    follower = random.choice([node for node in NODES if node != leader])
    if args.put is not None:
        print(f"{time_long_write(store, follower, args.put):.3f}")
        return
    for verb in [*args.verbs, f"isolate n{leader} mode drop"]:
        subprocess.run(["partsim", "-q", *verb.split()], check=True)
    print(f"{time_next_write(store, follower):.3f}")


main()

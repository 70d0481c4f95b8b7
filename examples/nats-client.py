#!/usr/bin/env python3
"""nats-client.py HOST: a client of "lincheck run set", for JetStream.
nats-client.py HOST REPLICAS: create its stream."""
import base64, json, os, socket, sys
from typing import Any

nats = socket.create_connection((sys.argv[1], 4222))
replies, inbox = nats.makefile(), os.urandom(8).hex()
nats.sendall(f'CONNECT {{"verbose":false}}\r\nSUB {inbox} 1\r\n'.encode())

def receive() -> Any:
    while not (line := next(replies)).startswith("MSG"):
        if line == "PING\n":
            nats.sendall(b"PONG\r\n")
    reply = json.loads(next(replies))
    assert "error" not in reply or reply["error"]["description"] == "no message found", reply
    return reply

def ask(subject: str, *bodies: str) -> list[Any]:
    requests = (f"PUB {subject} {inbox} {len(body)}\r\n{body}\r\n" for body in bodies)
    nats.sendall("".join(requests).encode())
    return [receive() for _ in bodies]

if len(sys.argv) > 2:
    nats.settimeout(5)
    stream = {"name": "items", "num_replicas": int(sys.argv[2])}
    ask("$JS.API.STREAM.CREATE.items", json.dumps(stream))
    sys.exit()
for function, key, item in map(str.split, sys.stdin):
    if function == "add":
        ask("items", item)
        os.write(3, b"ok\n")
        continue
    if not ask("$JS.API.STREAM.NAMES", "")[0]["streams"]:
        os.write(3, b"ok\n")  # A power cut can destroy the whole stream.
        continue
    end = ask("items", "end")[0]["seq"]  # This marks the end of the stream.
    found = ask("$JS.API.STREAM.MSG.GET.items", *(f'{{"seq":{n}}}' for n in range(1, end)))
    items = {base64.b64decode(reply["message"]["data"]) for reply in found if "message" in reply}
    os.write(3, b"ok " + b" ".join(items - {b"end"}) + b"\n")

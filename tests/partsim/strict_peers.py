"""Connections to the node n1, across a strict cut of its power.

    strict_peers.py serve       run on n1
    strict_peers.py VERB ...    cut the power, and end that with this verb
"""

import select
import socket
import subprocess
import sys

PORTS = {7001: socket.AF_INET, 7000: socket.AF_INET6}


def serve() -> None:
    listeners = [
        socket.create_server(
            ("", port), family=family, dualstack_ipv6=family == socket.AF_INET6
        )
        for port, family in PORTS.items()
    ]
    connections = []
    while True:
        for listener in select.select(listeners, [], [])[0]:
            connection = listener.accept()[0]
            connections.append(connection)
            if connection.recv(1) == b"c":
                # The socket outlives close(), with data that cannot be sent.
                connection.setblocking(False)
                connection.send(bytes(1 << 20))
                connection.close()
            else:
                connection.send(b"k")


def partsim(*words: str) -> None:
    subprocess.run(["partsim", "-q", *words], check=True)


def connect(port: int, request: bytes) -> socket.socket:
    connection = socket.socket()
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    connection.settimeout(60)
    connection.connect(("n1", port))
    connection.send(request)
    connection.recv(1)
    return connection


def expect_reset(connection: socket.socket) -> None:
    try:
        while connection.recv(1 << 16):
            pass
    except ConnectionResetError:
        return
    sys.exit("a connection was closed, and not reset")


def cut_and_return(verb: list[str]) -> None:
    closed = connect(7000, b"c")
    listening = [connect(port, b"k") for port in PORTS]
    early, late = connect(7001, b"k"), connect(7000, b"k")
    partsim("powercut", "n1")

    early.send(b"x")
    new = socket.socket()
    new.setblocking(False)
    new.connect_ex(("n1", 7000))
    if any(select.select([*listening, early, late, new], [new], [], 0.1)):
        sys.exit("the node has answered without power")
    new.close()

    partsim(*verb)
    expect_reset(early)
    late.send(b"x")
    expect_reset(late)
    closed.send(b"x")
    expect_reset(closed)
    if select.select(listening, [], [], 0)[0]:
        sys.exit("a peer that only listens has heard of the cut")
    # No socket is left that could send a FIN later.
    table = subprocess.check_output(
        ["partsim", "exec", "n1", "cat", "/proc/net/tcp", "/proc/net/tcp6"]
    )
    if b"64004D0A:" in table:  # This is the address of our host.
        sys.exit(f"the node still has old sockets:\n{table.decode()}")


if sys.argv[1] == "serve":
    serve()
else:
    cut_and_return(sys.argv[1:])

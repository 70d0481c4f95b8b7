"""The programs of sparing.bats import all of this, and then run in ./disk."""

import mmap
import os
import socket

import linux

__all__ = ["dirty", "linux", "mmap", "os", "serve_without_sync"]


def dirty(path: str, flags: int = 0) -> int:
    """Return the descriptor of a file that has just been written."""
    fd = os.open(path, os.O_RDWR | os.O_CREAT | flags)
    os.write(fd, b"DIRTY")
    return fd


def save_without_sync(fd: int, data: bytes, call: str) -> None:
    if call == "ftruncate":
        os.pwrite(fd, data, 0)
        os.ftruncate(fd, len(data) + 1)
    else:
        memory = mmap.mmap(fd, 0)
        memory[:len(data)] = data
        linux.msync(memory, linux.MS_ASYNC)


def serve_without_sync(call: str) -> None:
    """Keep a set for lincheck run in ./db, by a call that spares each write."""
    fd = os.open("db", os.O_RDWR)
    items = os.read(fd, 1 << 20).rstrip(b"\0").split()
    server = socket.create_server(("n1", 7000))
    while True:
        client, _ = server.accept()
        for function, _, item in map(bytes.split, client.makefile("rb")):
            if function == b"add":
                items.append(item)
                save_without_sync(fd, b" ".join(items), call)
                client.sendall(b"ok\n")
            else:
                client.sendall(b"ok %s\n" % b" ".join(items))


os.chdir("disk")

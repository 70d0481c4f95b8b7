"""A client that leaves replies as they are on the wire."""

import socket


class Wire:
    def __init__(self, path: str) -> None:
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.connect(path)
        self.file = self.socket.makefile("rb")

    def send(self, *words: object) -> None:
        parts = "".join(f"${len(str(w))}\r\n{w}\r\n" for w in words)
        self.socket.sendall(f"*{len(words)}\r\n{parts}".encode("latin-1"))

    def read(self) -> list[str]:
        """The parts of one reply; a string is $ and its bytes."""
        line = self.file.readline().decode("latin-1")[:-2]
        count = int(line[1:]) if line[0] in "$*%" else -1
        if line[0] == "$" and count >= 0:
            return ["$" + self.file.read(count + 2).decode("latin-1")[:-2]]
        count *= 2 if line[0] == "%" else 1
        return ["nil" if line == "$-1" else line] + [
            part for _ in range(count) for part in self.read()]

    def __call__(self, *words: object) -> list[str]:
        self.send(*words)
        return self.read()

"""What the trials share: a directory, servers, and a machine to cut off."""

import json
import os
import shlex
import signal
import subprocess
import time
from functools import cached_property
from pathlib import Path
from typing import Callable

# Only a hang takes this long, even on a machine that stalls.
PATIENCE_S = 300
POLL_S = 0.002
JOB = f"sh {shlex.quote(str(Path(__file__).resolve().with_name('job.sh')))}"


class Finding(Exception):
    """The programs have broken a promise."""


def wait_until(is_true: Callable[[], bool], what: str) -> None:
    end = time.monotonic() + PATIENCE_S
    while not is_true():
        if time.monotonic() > end:
            raise Finding(f"waited {PATIENCE_S} s for {what}")
        time.sleep(POLL_S)


def read_text(path: Path) -> str:
    return path.read_text(errors="replace") if path.exists() else ""


def name_process(name: str, command: str, preface: str = "") -> str:
    """Make a member of a pipeline that leaves its process id in the notes."""
    return f'(echo $BASHPID >"$NOTES/{name}"; {preface}exec {command})'


class Shell:
    """A user's shell in one directory.  prefix runs it somewhere else."""

    def __init__(self, directory: Path, notes: Path, prefix: list[str]) -> None:
        directory.mkdir()
        notes.mkdir()
        self.directory = directory
        self.notes = notes
        self.prefix = prefix
        self.variables = {"NOTES": str(notes), "TMPDIR": str(directory)}
        self.typed: list[str] = []
        self.started: list[subprocess.Popen[bytes]] = []

    def start(self, line: str) -> "subprocess.Popen[bytes]":
        """Start the line in a process group of its own, as a terminal does."""
        self.typed.append(line)
        with open(self.notes / "stdout", "wb") as output, \
                open(self.notes / "stderr", "ab") as errors:
            process = subprocess.Popen(
                [*self.prefix, "env", "--default-signal", "bash", "-c", line],
                cwd=self.directory, env=os.environ | self.variables,
                stdin=subprocess.PIPE, stdout=output, stderr=errors,
                bufsize=0, start_new_session=True)
        self.started.append(process)
        return process

    def finish(self, process: "subprocess.Popen[bytes]") -> int:
        assert process.stdin is not None
        process.stdin.close()
        wait_until(lambda: process.poll() is not None, "the end of the line")
        return process.returncode

    def run(self, line: str) -> str:
        """Run a line that must succeed, and return its output."""
        status = self.finish(self.start(line))
        if status != 0:
            raise Finding(f"status {status}: {line}")
        return read_text(self.notes / "stdout")

    def read_errors(self) -> str:
        return read_text(self.notes / "stderr")

    def close(self) -> None:
        for process in self.started:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()


class Lab:
    """Each server starts when a trial first needs it."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.servers: list[subprocess.Popen[bytes]] = []
        self.shells_cnt = 0

    def start_server(self, words: list[str],
                     is_ready: Callable[[], bool]) -> None:
        log = self.directory / f"server-{len(self.servers)}.log"
        with open(log, "wb") as output:
            server = subprocess.Popen(words, stdin=subprocess.DEVNULL,
                                      stdout=output, stderr=output)
        self.servers.append(server)
        wait_until(lambda: server.poll() is not None or is_ready(), words[0])
        if server.poll() is not None:
            raise SystemExit(f"{words[0]} has ended: {read_text(log)}")

    def start_nats(self, prefix: list[str], address: str) -> int:
        """Start the server $NATS_BIN, and return its port."""
        store = self.directory / f"nats-{len(self.servers)}"
        store.mkdir()

        def read_ports() -> str:
            return "".join(read_text(path) for path in store.glob("*.ports"))

        self.start_server(
            [*prefix, os.environ["NATS_BIN"], "-js", "-sd", str(store), "-a",
             address, "-p", "-1", "--ports_file_dir", str(store)],
            lambda: read_ports().endswith("}"))
        return int(json.loads(read_ports())["nats"][0].rpartition(":")[2])

    @cached_property
    def partsim(self) -> list[str]:
        """The words that command a net.  Its node n1 has the disk."""
        words = ["env", f"PARTSIM_NET={self.directory}/net", "partsim", "-q"]
        self.start_server(
            [*words, "up", "--hosts", "-n", "2"],
            lambda: subprocess.run([*words, "status"], check=False,
                                   capture_output=True).returncode == 0)
        subprocess.run([*words, "disk", "n1", str(self.directory / "disk")],
                       check=True)
        return words

    @cached_property
    def nats_url(self) -> str:
        return f"nats://127.0.0.1:{self.start_nats([], '127.0.0.1')}"

    @cached_property
    def nats_url_in_net(self) -> str:
        """This server is on a node that keeps its power."""
        port = self.start_nats([*self.partsim, "exec", "n2"], "n2")
        return f"nats://n2:{port}"

    @cached_property
    def cluster_directory(self) -> Path:
        directory = self.directory / "raft"
        ready = self.directory / "raft.ready"
        self.start_server(
            ["raftctl", "run", "-C", str(directory), "sh", "-c",
             ': >"$0"; exec sleep infinity', str(ready)], ready.exists)
        return directory

    def open_shell(self, can_lose_power: bool) -> Shell:
        self.shells_cnt += 1
        name = f"trial-{self.shells_cnt}"
        notes = self.directory / f"{name}.notes"
        if not can_lose_power:
            return Shell(self.directory / name, notes, [])
        prefix = [*self.partsim, "exec", "n1"]
        return Shell(self.directory / "disk" / name, notes, prefix)

    def cut_power(self, shell: Shell) -> None:
        subprocess.run([*self.partsim, "powercut", "n1"], check=True,
                       capture_output=True)
        shell.variables["DSUTILS_BOOT_ID"] = f"{self.shells_cnt:032x}"

    def close(self) -> None:
        for server in reversed(self.servers):
            server.terminate()
            server.wait()

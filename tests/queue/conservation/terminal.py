"""A trial in an interactive shell, which ends with ^C or a hangup."""

import os
import select
import subprocess
import threading
from pathlib import Path

from faults import FaultTrial
from lab import Shell, read_text, wait_until

LOOK_S = 0.005
# After ^C the shell skips the rest of the line, but it still shows a prompt.
AT_PROMPT = ("PROMPT_COMMAND='echo ${PIPESTATUS[*]} >\"$NOTES/statuses\"; "
             "exit'")


class Terminal:
    """bash at a pseudo-terminal.  Its screen goes into the notes."""

    def __init__(self, shell: Shell) -> None:
        self.master, self.slave = os.openpty()
        self.bash = subprocess.Popen(
            ["setsid", "--ctty", "env", "--default-signal", "HISTFILE=", "bash",
             "--norc", "--noediting", "-i"],
            cwd=shell.directory, env=os.environ | shell.variables,
            stdin=self.slave, stdout=self.slave, stderr=self.slave)
        shell.started.append(self.bash)
        self.is_open = True
        self.copier = threading.Thread(target=self.copy_screen, daemon=True,
                                       args=[shell.notes / "stderr"])
        self.copier.start()

    def copy_screen(self, path: Path) -> None:
        with open(path, "ab", buffering=0) as screen:
            while self.is_open:
                while select.select([self.master], [], [], LOOK_S)[0]:
                    screen.write(os.read(self.master, 4096))
        os.close(self.slave)
        os.close(self.master)

    def send_keys(self, keys: str) -> None:
        os.write(self.master, keys.encode())

    def hang_up(self) -> None:
        self.is_open = False
        self.copier.join()


class TerminalTrial(FaultTrial):
    terminal: Terminal

    def write_member(self, name: str, command: str) -> str:
        if name == "producer":
            command += ' <"$NOTES/input"'
        return super().write_member(name, command)

    def start_line(self) -> "subprocess.Popen[bytes]":
        line = self.write_pipeline()
        self.shell.typed.append(line)
        self.terminal = Terminal(self.shell)
        self.terminal.send_keys(f"{AT_PROMPT}; {line}\n")
        wait_until(lambda: all(read_text(self.notes / name).endswith("\n")
                               for name in self.members), "the line to start")
        return self.terminal.bash

    def strike(self, line: "subprocess.Popen[bytes]") -> None:
        """Return when the signal has been sent."""
        if self.plan.fault == "hangup":
            self.terminal.hang_up()
            wait_until(lambda: line.poll() is not None, "the end of the shell")
        else:
            self.terminal.send_keys("\x03")
            wait_until(lambda: line.poll() is not None or
                       "^C" in self.shell.read_errors(), "the echo of ^C")

    def finish_line(self, line: "subprocess.Popen[bytes]") -> None:
        for name in self.members:
            self.await_death(name)
        # A late ^C may have cancelled the command at the prompt.
        if self.terminal.is_open:
            self.terminal.send_keys("exit\n")
        wait_until(lambda: line.poll() is not None, "the end of the shell")
        self.terminal.hang_up()

"""One trial's use of the Raft cluster, which all trials share."""

from lab import PATIENCE_S, Lab, Shell

RAFTCTL = f"raftctl -q -W {PATIENCE_S}"


class Cluster:
    def __init__(self, lab: Lab, shell: Shell) -> None:
        self.shell = shell
        self.repair = ":"
        directory = str(lab.cluster_directory)
        shell.variables |= {"RAFT_DIR": directory, "PARTSIM_NET": directory}
        # Without a delay, a line would often end before its fault.
        shell.run("partsim -q delay all all 2ms")
        last_line = shell.run(f"echo begin | {RAFTCTL} propose && "
                              f"{RAFTCTL} tail -l | tail -n 1")
        self.last_old_record = int(last_line.split()[0])

    def has_records(self, count: int) -> bool:
        number = self.last_old_record + count
        return self.shell.run(f"{RAFTCTL} tail -n 1 -r {number} 2>/dev/null "
                              "|| [ $? = 1 ]") != ""

    def read_records(self) -> str:
        return self.shell.run(f"{RAFTCTL} tail -r {self.last_old_record + 1}")

    def strike(self, fault: str) -> None:
        leader = self.shell.run(f"{RAFTCTL} leader").strip()
        damage, repair = {
            "partition": ("partition n1 n2 n3", "heal"),
            "isolate-leader": (f"isolate {leader}", "heal"),
            "kill-leader": (f"kill {leader}", f"restart {leader}"),
        }[fault]
        self.repair = f"partsim -q {repair}"
        self.shell.run(f"partsim -q {damage}")

    def recover(self) -> None:
        self.shell.run(self.repair)

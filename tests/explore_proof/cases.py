"""Five faults planted in the starter my-app, and five fixes of moorings undone. Each is one replacement in a copy."""

from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Edit:
    file: str
    old: str
    new: str

    def apply(self, folder: Path) -> None:
        text = (folder / self.file).read_text()
        assert text.count(self.old) == 1, f"{self.file} has to contain this once: {self.old}"
        (folder / self.file).write_text(text.replace(self.old, self.new))


SERVE = '    Server(("", 8080), Shop)'
NO_FSYNC = '    query("alter system set fsync = off")\n    query("select pg_reload_conf()")\n'
EXECUTE = "                cursor = connection.execute("
KEEP_ADDRESS = '                TIMEOUTS["hostaddr"] = connection.info.hostaddr\n'
PLANTED = {
    "no-fsync": Edit("shop.py", SERVE, NO_FSYNC + SERVE),
    "retry-not-idempotent": Edit("shop.py", "key text primary key", "key text"),
    "no-timeout": Edit("shop.py", ", **TIMEOUTS", ""),
    "cached-address": Edit("shop.py", EXECUTE, KEEP_ADDRESS + EXECUTE),
    "two-leaders": Edit("bookkeeper.py", "select term from lease where term = %s for share", "values (%s)"),
}

# The code has moved on since these commits, so each edit switches off what its commit added.
REVERTED = {
    # 82ef72b4 DNS: answer from a standby while the agent is away
    "dns-standby": Edit("core/moorings_core/processes/agent/main.py", "options.resolv_conf, has_standby=True)", "options.resolv_conf)"),
    # 2ab5180f Policies: stay closed through a flush, and skip empty sets
    "flush-guard": Edit("cni/moorings_cni/network_policy/flush_guard.py", "if not wanted:", "if True:"),
    # af3e5f37 Pods stay ready while all nodes are silent
    "silent-nodes": Edit("core/moorings_core/kubernetes/controllers/nodelifecycle.py", "self._heartbeats(node).is_disrupted(now)", "False"),
    # 0dd06ab7 Agent: start pods again whose CNI result a power cut has emptied
    "empty-cni-result": Edit("core/moorings_core/kubernetes/cri/remote_runtime.py", "cni_cache.UNREADABLE not in str(error)", "True"),
    # 55474b25 Hold back a pod's stop signal until its Services' traffic has ended
    "endpoint-drain": Edit("core/moorings_core/kubernetes/kubelet/pod_workers.py", "if not limit or observed.sandbox is None", "if True"),
}

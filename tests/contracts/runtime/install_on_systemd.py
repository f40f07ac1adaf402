"""Runs on the systemd machine: installs a server and a node as users do, restarts both, shuts down, and prints the result."""

import json
import sys
from pathlib import Path

from moorings_labs.cluster import run
from moorings_labs.image.image_archive import DEMO

SECONDS = 300
CLUSTER = "network: {backend: routed, swapTo: [routed]}\nstorage: []\nkubelet: {evictionHard: {}, imageGCHighThresholdPercent: 100}\n"
ADMIN = "/var/lib/moorings/server/pki/admin.kubeconfig"


def moorings(*words: str) -> str:
    return run([sys.executable, "-m", "moorings_core.cli", *words], timeout=SECONDS).stdout.strip()


def kubectl(*words: str, stdin: str = "") -> str:
    return run([str(Path(sys.executable).with_name("kubectl")), "--kubeconfig", ADMIN, *words], stdin=stdin, timeout=SECONDS).stdout


def run_pod(name: str, out: str, seconds: int, **more: str) -> None:
    """Run a pod that takes some seconds to end, and notes when it has."""
    script = f"trap 'sleep {seconds}; echo {name} >> /out/last; exit' TERM; sleep 3600 & wait"
    main = {"name": "main", "image": DEMO, "command": ["sh", "-c", script], "volumeMounts": [{"name": "out", "mountPath": "/out"}]}
    spec = {"nodeName": "n", "hostNetwork": True, "containers": [main], "volumes": [{"name": "out", "hostPath": {"path": out}}], **more}
    kubectl(
        "create",
        "-n",
        "kube-system",
        "-f",
        "-",
        stdin=json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}),
    )
    kubectl("wait", "-n", "kube-system", f"pod/{name}", "--for=condition=Ready", f"--timeout={SECONDS}s")


def apply_settings(root: str) -> None:
    """Have `apply` restart both programs, which systemd must take neither for a failure nor for a shutdown."""
    file = Path(root, "wanted.yaml")
    file.write_text(CLUSTER.replace("kubelet: {", "server: {podSecurity: {enforce: privileged}}\nkubelet: {seccompDefault: true, "))
    show = ["systemctl", "show", "--property=MainPID,NRestarts,ActiveState", "moorings-server", "moorings-agent"]
    units = run(show).stdout
    command = [sys.executable, "-m", "moorings_core.cli", "apply", "-f", str(file), "--kubeconfig", ADMIN, "--timeout", str(SECONDS)]
    progress = run(command, timeout=2 * SECONDS).stderr
    assert progress.count(": back") == 2, progress
    assert run(show).stdout == units


def main(socket: str, root: str) -> None:
    for words in ("link add eth0 type veth peer name eth1", "link set lo up", "link set eth0 up", "link set eth1 up"):
        run(["ip", *words.split()])
    for words in ("address add 198.18.9.1/24 dev eth0", "address add 198.18.9.2/24 dev eth0", "route add default via 198.18.9.9"):
        run(["ip", *words.split()])
    Path(root, "cluster.yaml").write_text(CLUSTER)
    moorings("install", "server", "--config", f"{root}/cluster.yaml", "--wait", str(SECONDS))
    joining = ["--join", "198.18.9.1", "--token", moorings("token", "create"), "--node-ip", "198.18.9.2", "--node-name", "n"]
    odd = f'{root}/a 100% "odd" $HOME; name'
    moorings(
        "install", "agent", *joining, "--credentials", odd, "--wait", str(SECONDS), "--", "--containerd-socket", socket, "--label=is=odd"
    )
    run_pod("p", root, 0, priorityClassName="system-node-critical")
    run(["systemctl", "restart", "moorings-agent"], timeout=SECONDS)
    run_pod("q", root, 5)
    apply_settings(root)
    found = {
        "enabled": run(["systemctl", "is-enabled", "moorings-server", "moorings-agent"]).stdout.split(),
        "label": kubectl("get", "node", "n", "-o", "jsonpath={.metadata.labels.is}"),
        "after restart": kubectl(
            "get", "-n", "kube-system", "pod/p", "-o", "jsonpath={.status.phase} {.status.containerStatuses[0].restartCount}"
        ),
    }
    assert not Path(root, "last").exists()
    run(["systemctl", "start", "--no-block", "shutdown.target"], timeout=SECONDS)
    run(["systemctl", "stop", "moorings-agent"], timeout=SECONDS)  # waits for the job that the shutdown has made
    print(json.dumps(found | {"after shutdown": Path(root, "last").read_text()}))


if __name__ == "__main__":
    main(*sys.argv[1:])

"""`moorings demo`: a tour of a cluster with real requests. Every statement on the screen is checked; a false one ends the demo.

It leaves the lab up for its user to try; run again, it does everything again on the lab that is there.
"""

import shlex
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_core.base.terminal.progress import say, step
from moorings_core.ports.errors import MooringsError
from moorings_labs import layout
from moorings_labs.cluster import Cluster
from moorings_labs.host import kubectl_program
from moorings_labs.lifecycle.rootless_limits import with_default_storage
from moorings_labs.rootless import entry

from .bundled_files import place

REQUESTS = """
all=0 failed=0
while [ ! -e /tmp/stop ]; do
  timeout 5 wget -qO /dev/null http://hello/name || failed=$((failed+1))
  all=$((all+1))
done
rm /tmp/stop; echo $all $failed
"""


class NotShown(MooringsError):
    """The cluster does not do what the demo says it does."""


class NotUp(NotShown):
    """The lab could not be created."""


def main(name: str) -> None:
    """Run the demo; exit code 1 where something does not hold."""
    try:
        demo(Cluster(name))
    except MooringsError as error:
        has_logs = not isinstance(error, NotUp | entry.Unavailable | kubectl_program.NoKubectl)
        say(f"\n{error}\nNext: moorings {f'logs node-1 --name {name}' if has_logs else 'doctor -f demo'}")
        sys.exit(1)


def demo(lab: Cluster) -> None:
    """Make the lab and show what it does."""
    kubectl_program.require()
    entry.join()
    text = with_default_storage((place("topologies") / "demo.yaml").read_text(), replace=True)
    with notice_if_interrupted(lab.name):
        up("-f", "-", "--name", lab.name, cluster_file=text)
        _tour(lab)
    say("\nThe lab is yours. Try:")
    say(f"  export PATH={shlex.quote(str(Path(sys.executable).parent))}:$PATH KUBECONFIG={shlex.quote(str(lab.kubeconfig))}")
    say(f"  kubectl get pods -o wide\n  moorings status --name {lab.name}\n  moorings swap network routed --name {lab.name}")
    say("  moorings examples")
    say("  moorings demo --like gce --like metal    # a shop on simulated GCE and on bare metal; needs the extra `like`")
    say(f"and when you are done:\n  moorings down {lab.name}")


def up(*arguments: str, cluster_file: str | None = None) -> None:
    """Run `moorings up`, which limits its own time. Raises NotUp.

    Ctrl-C reaches it, too, and it then removes what it has begun. `programs.run` would kill it before that.
    """
    command = [sys.executable, "-m", "moorings_core.cli", "up", *arguments]
    with subprocess.Popen(command, stdin=None if cluster_file is None else subprocess.PIPE, encoding="utf-8") as process:
        try:
            process.communicate(cluster_file)
        except KeyboardInterrupt:
            process.wait()
            raise
    if process.returncode:
        raise NotUp("the lab did not come up")


@contextmanager
def notice_if_interrupted(name: str) -> Iterator[None]:
    """Say so if a lab outlives Ctrl-C."""
    try:
        yield
    except KeyboardInterrupt:
        if layout.load(name) is not None:
            say(f"\nThe lab {name} keeps running: `moorings down {name}` deletes it")
        raise


def _tour(lab: Cluster) -> None:
    with step("kubectl apply of the example hello, and wait"):
        is_repeated = lab.kubectl("get", "deployment/hello", "--ignore-not-found").stdout != ""
        lab.kubectl("apply", "-f", str(place("examples") / "hello"))
        if is_repeated:  # evicted pods don't return to a node that was off
            lab.kubectl("rollout", "restart", "deployment/hello")
        lab.kubectl("rollout", "status", "deployment/hello", "--timeout=60s")
        lab.wait_ready("writer")
    _pods(lab)
    _requests(lab)
    _job(lab)
    _volume(lab)
    _rolling_update(lab)


def _pods(lab: Cluster) -> None:
    with step("pods run on all three nodes"):
        pods = _hello(lab)
        _claim(len(set(pods.values())) == 3, f"the pods are on {set(pods.values())}")
    for address, node in pods.items():
        say(f"  {node}  {address}")


def _requests(lab: Cluster) -> None:
    """Ask every pod, the Service and its name, from a pod."""
    own = lab.get("pod", "writer")["spec"]["nodeName"]
    address = next(a for a, node in _hello(lab).items() if node != own)
    virtual = lab.get("service", "hello")["spec"]["clusterIP"]
    hosts = {f"a pod on another node: {address}": f"{address}:8080", f"the Service: {virtual}": virtual, "its name: hello": "hello"}
    for what, host in hosts.items():
        with step(f"a pod asks {what}"):
            answer = lab.exec("writer", "wget", "-qO-", f"http://{host}/").stdout
            _claim(answer == "hello from moorings", f"{host} answers {answer!r}")
    say(f"  {answer!r}, from a ConfigMap; a Secret was read: {lab.exec('writer', 'wget', '-qO-', 'http://hello/secret').stdout.strip()}")


def _job(lab: Cluster) -> None:
    with step("a Job ran to completion, with two pods in parallel"):
        lab.kubectl("wait", "--for=condition=Complete", "job/count", "--timeout=60s")
        words = lab.kubectl("logs", "job/count").stdout
        _claim(words.endswith("one two three\n"), f"its log says {words!r}")


def _volume(lab: Cluster) -> None:
    """Delete the pod that writes into the volume and make it again: what it wrote before is there."""
    before = lab.exec("writer", "cat", "/data/diary").stdout.splitlines()
    with step("a pod with a volume is deleted and recreated"):
        lab.kubectl("delete", "pod", "writer", "--wait=true")
        lab.kubectl("apply", "-f", str(place("examples") / "hello"))
        lab.wait_ready("writer")
        after = lab.exec("writer", "cat", "/data/diary").stdout.splitlines()
        _claim(after[:-1] == before, f"the volume holds {after}, before {before}")
    for line in after[-2:]:
        say(f"  the volume holds: {line}")


def _rolling_update(lab: Cluster) -> None:
    """Replace all pods while another pod asks the Service without a pause."""
    with step("a rolling update under requests"):
        client = subprocess.Popen(
            [*lab.kubectl_command(), "exec", "writer", "--", "sh", "-c", REQUESTS],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        try:
            old = _hello(lab)
            lab.kubectl("rollout", "restart", "deployment/hello")
            lab.kubectl("rollout", "status", "deployment/hello", "--timeout=60s")
            lab.exec("writer", "touch", "/tmp/stop")
            output, errors = client.communicate(timeout=30)
        finally:
            client.kill()
        _claim(not set(old) & set(_hello(lab)), "the old pods still exist")
        _claim(client.returncode == 0, errors)
        requests, failed = map(int, output.split())
        _claim(failed == 0, f"{failed} of {requests} requests failed")
    say(f"  {requests} requests, none failed")


def _hello(lab: Cluster) -> dict[str, str]:
    """Return the node of each Ready pod of the example, by the pod's address."""
    pods = lab.get("pods", "-l", "app=hello")["items"]
    live = [p for p in pods if "deletionTimestamp" not in p["metadata"] and p["status"].get("podIP")]
    return {p["status"]["podIP"]: p["spec"]["nodeName"] for p in live}


def _claim(holds: bool, otherwise: str) -> None:
    if not holds:
        raise NotShown(otherwise)

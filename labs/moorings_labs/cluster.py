"""Test client for a running lab: kubectl, commands inside nodes, waits that report the last observed state.

Synchronous on purpose: a program that drives a lab from outside waits for one thing at a time. Every wait has a bound,
which stretches up to fivefold while the machine is overloaded.
"""

from __future__ import annotations

import inspect
import json
import os
import subprocess
import sys
import time
import warnings
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Unpack

from moorings_core.base import patience
from moorings_core.ports.errors import MooringsError

from . import layout as layouts
from . import name_grammar, outcomes
from .faults.handle import Fault
from .faults.keywords import FaultOptions
from .host import kubectl_program
from .machine_side import MACHINE, is_inside, methods_run_on_machine
from .outcomes import CommandTimeout, LabWarning, Outcome

if TYPE_CHECKING:
    from scapy.packet import Packet

    from .endpoints import Endpoint
    from .instruments.captures.capture import Capture
    from .instruments.loads.load import Load
    from .instruments.loads.traffic import Traffic
    from .instruments.packets.sending import Answers
    from .tracing.matrix import Matrix
    from .tracing.result import Trace

POLL_SECONDS = 0.1
COMMAND_SECONDS = 90
MAX_COMMAND_SECONDS = 86400
_KUBECTL_TIMEOUTS = ("timed out waiting for the condition", "context deadline")
Done = subprocess.CompletedProcess[str]
PROGRAM_MEMBERS = ("kubeconfig", "kubectl", "kubectl_command", "moorings")
"""A subclass that replaces one of these may reach its cluster in another way, so its `exec`, `node` and `fault` start the programs"""


class CommandFailed(MooringsError):
    """A command ended with another exit code than 0; the text holds the command and its words."""

    def __init__(self, done: Done) -> None:
        super().__init__(f"{' '.join(map(str, done.args))}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
        self.done = done


class WaitTimeout(MooringsError):
    """A condition did not hold in time; the text says what was seen last, and the cluster's last events."""


class _KubectlTimeout(CommandFailed, WaitTimeout):
    """kubectl has given up waiting. Callers catch this as either error."""


def run(command: list[str], *, stdin: str = "", check: bool = True, timeout: float = 60, env: dict[str, str] | None = None) -> Done:
    """Run a command and return it with its output; it is true if it succeeded. Raises CommandTimeout, and CommandFailed with check."""
    hidden = {} if is_inside() else MACHINE.variables
    try:
        done = patience.run(command, timeout, stdin, env={**hidden, **os.environ, **(env or {})})
    except subprocess.TimeoutExpired as error:
        raise CommandTimeout(command, timeout, error.stdout, error.stderr) from None
    if check and done.returncode != 0:
        raise CommandFailed(done)
    return Outcome(done.args, done.returncode, done.stdout, done.stderr)


def _holds(result: object) -> bool:
    if isinstance(result, subprocess.CompletedProcess):
        return result.returncode == 0
    if inspect.isawaitable(result) or inspect.isroutine(result) or inspect.isgenerator(result) or isinstance(result, map | filter):
        raise TypeError(f"the function given to wait_for has returned {result!r}, which is always true: return its result")
    return bool(result)


@methods_run_on_machine(but=("inside", "wait_for"))
@dataclass(frozen=True, slots=True)
class Cluster:
    """A lab by its name.

    Its methods import what they need when called, because every pytest run imports this module.
    """

    name: str

    @property
    def kubeconfig(self) -> Path:
        """The administrator's kubeconfig."""
        return layouts.root() / self.name / "kubeconfig"

    def moorings(self, *words: str, check: bool = True, timeout: float = 120) -> Done:
        """Run `moorings WORDS --name NAME`; words after "--" stay last."""
        return run(self._moorings_command(*words), check=check, timeout=timeout)

    def fault(self, kind: str, node: str, **options: Unpack[FaultOptions]) -> Fault:
        """Inject a fault of `moorings fault` now: `lab.fault("delay", "deploy/shop", peer="svc/db", port=5432, delay="300ms")`.

        node: any target, such as a rack, a link or a label selector. Raises CommandFailed.
        The fault lasts until its `heal()`, or the end of its `with` block, its test or fixture, or this process.
        """
        from .faults import calls

        return calls.start(self.name, kind, node, options, self.moorings, in_process=self._is_local, failure=CommandFailed, run=run)

    def kubectl(self, *words: str, stdin: str = "", check: bool = True, timeout: float = 90) -> Done:
        """Run the unmodified kubectl, for `timeout` or its own longer --timeout. Raises CommandTimeout, and CommandFailed with check."""
        timeout = max(timeout, outcomes.kubectl_seconds(words))
        return run([*self.kubectl_command(), *words], stdin=stdin, check=check, timeout=timeout)

    def kubectl_command(self) -> list[str]:
        """Return the words that start kubectl for this cluster. Raises NoKubectl."""
        return [kubectl_program.require(), "--kubeconfig", str(self.kubeconfig)]

    def apply(self, text: str | os.PathLike[str], namespace: str = "default") -> None:
        """Apply manifests as `kubectl apply` does: their text, or the Path of a file or directory. Raises CommandFailed."""
        if isinstance(text, os.PathLike):
            flags = () if namespace == "default" else ("-n", namespace)  # with -n, kubectl refuses objects of other namespaces
            self.kubectl("apply", *flags, "-f", os.fspath(text))
        else:
            self.kubectl("apply", "-n", namespace, "-f", "-", stdin=text)

    def get(self, *words: str) -> Any:
        """Return what `kubectl get WORDS -o json` prints. Raises CommandFailed."""
        return json.loads(self.kubectl("get", *words, "-o", "json").stdout)

    def delete(self, kind: str, *names: str, namespace: str = "default", wait: bool = True, timeout: float = 90) -> None:
        """Delete objects as `kubectl delete KIND NAMES` does, and wait until they are gone. Raises CommandFailed, WaitTimeout."""
        objects = (kind, *names, "-n", namespace)
        self._kubectl_wait(("delete", *objects, f"--wait={str(wait).lower()}"), timeout, resume=("wait", "--for=delete", *objects))

    def create_namespace(self, name: str) -> None:
        """Create a namespace, and wait for its ServiceAccount `default`, which pods need. Raises CommandFailed, WaitTimeout."""
        self.kubectl("create", "namespace", name)
        self.wait_for("default service account", lambda: self.get("serviceaccount", "default", "-n", name))

    def exec(
        self,
        pod: str,
        *command: str,
        namespace: str = "default",
        container: str = "",
        check: bool = True,
        stdin: str = "",
        timeout: float | None = None,
    ) -> Done:
        """Run a command in a pod, or in the first pod of "app=db", "sts/db" or "svc/db", even behind a partition.

        The result is true if the command succeeded. timeout: 90 seconds by default.
        Raises CommandFailed with check, and even without it CommandTimeout, NoSuchEndpoint and NotStarted.
        For a bare name without a timeout, a missing pod or program is a failed command, as with `kubectl exec`.
        """
        from .lab import LabError
        from .node.container_exec import NotStarted

        seconds = COMMAND_SECONDS if timeout is None else timeout
        if not command or not 0 < seconds <= MAX_COMMAND_SECONDS:
            raise ValueError(f"exec needs a command, and a timeout above 0 and up to {MAX_COMMAND_SECONDS} seconds")
        done = None
        refusal = None
        if self._is_local and (timeout or name_grammar.parse(pod)):
            done = self._exec_on_node(pod, command, namespace, container, stdin, seconds)
        elif self._is_local and self._has_faults:
            with suppress(LabError, NotStarted):  # kubectl reports it
                done = self._exec_on_node(pod, command, namespace, container, stdin, seconds)
        if done is None:
            flags = [*(["-c", container] if container else []), *(["-i"] if stdin else [])]
            limit = {"timeout": timeout} if timeout else {}  # a subclass' kubectl may have another default
            done = self.kubectl("exec", "-n", namespace, pod, *flags, "--", *command, check=check, stdin=stdin, **limit)
            refusal = outcomes.KUBECTL_REFUSAL
        if check and done.returncode:
            raise CommandFailed(done)
        outcomes.warn_unless_started("exec", done, refusal)
        return done

    def inside(self, source: str | Endpoint, *, namespace: str = "default") -> AbstractContextManager[None]:
        """Give a `with` block the network and DNS of a pod or device: `with lab.inside("client"): httpx.get("http://shop/")`.

        It applies to any library, and to the threads and subprocesses that the block starts. Raises LabError.
        """
        from .inside.block import Block

        return Block(self.name, source, namespace)

    def load_image(self, image: str | os.PathLike[str]) -> list[str]:
        """Give all present and future nodes an archive, an OCI directory, or an image of the local Docker, Podman or containerd.

        Return the full names of its images, and warn of the tag `latest`. Raises ImageError, NoSuchImage, LabError.
        """
        from .lab import find_lab
        from .lifecycle import image_loading

        archive = image_loading.load_one(find_lab(self.name), image if isinstance(image, str) else os.path.abspath(image))
        for warning in archive.warnings:
            warnings.warn(warning, LabWarning, stacklevel=3)
        return list(archive.names)

    def node(self, node: str, *command: str, check: bool = True, timeout: float = 60) -> str:
        """Run a command inside a node and return its output."""
        from . import node_entry

        words = ("exec", node, "--", *command)
        entry = node_entry.words_for(self.name, node) if self._is_local and command and command[0] != "--" else None
        if entry is None:
            done = self.moorings(*words, check=check, timeout=timeout)
        else:
            done = run([*entry, *command], check=False, timeout=timeout)
        if check and done.returncode != 0:
            raise CommandFailed(Done(self._moorings_command(*words), done.returncode, done.stdout, done.stderr))
        outcomes.warn_unless_started("node", done, None if entry else outcomes.MOORINGS_REFUSAL)
        return done.stdout

    def capture(self, target: str, filter: str = "", *, interface: str = "", count: int = 0, namespace: str = "default") -> Capture:
        """Return a capture that is listening on a device, pod or link "A:B". filter: as for tcpdump. count: keep only the first so many."""
        from .instruments.captures.capture import Capture
        from .lab import find_lab

        return Capture(find_lab(self.name), target, filter, interface=interface, count=count, namespace=namespace)

    def send(
        self,
        source: str,
        packets: Packet | str | Iterable[Packet | str],
        *,
        timeout: float = 2,
        interface: str = "",
        namespace: str = "default",
    ) -> Answers:
        """Send scapy's packets once from a device or pod, and return the answers. Addresses that they leave open are the source's."""
        from .instruments.packets.sending import send
        from .lab import find_lab

        return send(find_lab(self.name), source, packets, timeout=timeout, interface=interface, namespace=namespace)

    def load(
        self,
        url: str,
        source: str | Endpoint,
        *,
        rate: float = 100,
        timeout: float = 2,
        wait: float = 30,
        keep_alive: bool = False,
        headers: Mapping[str, str] | None = None,
        payload: bytes | str = b"",
        expect: bytes | str = b"",
        namespace: str = "default",
    ) -> Load:
        """Return a load that is sending `rate` requests a second from a device or pod to an http, https, tcp, udp, echo or dns URL.

        timeout: of each request. wait: for a first answer, before counting begins; 0: begin at once. expect: part of every answer.
        """
        from .instruments.loads import load, targets
        from .lab import find_lab

        target = targets.parse(url, headers=headers, payload=payload, expect=expect, keep_alive=keep_alive)
        return load.start(find_lab(self.name), url, target, source, rate=rate, timeout=timeout, wait=wait, namespace=namespace)

    def mixed_load(self, parts: Sequence[Traffic], source: str | Endpoint, *, wait: float = 30, namespace: str = "default") -> Load:
        """Return a load that is sending several kinds of request from one process. Its figures are sums; `report.parts` has each part's."""
        from .instruments.loads import load
        from .lab import find_lab

        return load.start_mixed(find_lab(self.name), parts, source, wait=wait, namespace=namespace)

    def wait_for(self, what: str, look: Callable[[], Any], timeout: float = 30) -> Any:
        """Call look until it returns something true; return that. Raises WaitTimeout.

        A command that fails or times out, a LookupError, and a pod that does not run mean "not yet".
        """
        from .endpoints import NoSuchEndpoint
        from .node.container_exec import NotStarted

        deadline = patience.Deadline(timeout)
        polling = patience.Polling(POLL_SECONDS)
        seen = None
        while not deadline.has_passed:
            try:
                if _holds(found := look()):
                    return found
                seen = found
            except (CommandFailed, CommandTimeout, LookupError, NoSuchEndpoint, NotStarted) as error:
                seen = error
            time.sleep(polling.next_pause())
        events = self.kubectl("get", "events", "-A", "--sort-by=.metadata.creationTimestamp", check=False).stdout
        raise WaitTimeout(f"{what}: not after {timeout:g}s; last: {seen!r}\n" + "\n".join(events.splitlines()[-15:]))

    def trace(
        self,
        source: str,
        destination: str,
        *,
        protocol: str = "",
        size: int = 0,
        family: int | None = None,
        timeout: float = 2,
        namespace: str = "default",
    ) -> Trace:
        """Follow a real packet and its reply: `lab.trace("client", "svc/shop:80").drop` says where it ended and why. Raises LabError."""
        from .lab import find_lab
        from .tracing.tracer import trace

        return trace(
            find_lab(self.name), source, destination, protocol=protocol, size=size, family=family, timeout=timeout, namespace=namespace
        )

    def reachability(
        self,
        sources: str | Iterable[str] | None = None,
        destinations: str | Iterable[str] | None = None,
        ports: str | int | Iterable[str | int] = (),
        *,
        size: int = 0,
        family: int | None = None,
        timeout: float = 2,
        namespace: str = "default",
    ) -> Matrix:
        """Probe all combinations: `lab.reachability("app=web", "db", [5432, "icmp"]).assert_all("reached")`. Raises LabError."""
        from .lab import find_lab
        from .tracing.reachability import measure

        return measure(find_lab(self.name), sources, destinations, ports, size=size, family=family, timeout=timeout, namespace=namespace)

    def wait_ready(self, *pods: str, namespace: str = "default", timeout: float = 60) -> None:
        """Wait until pods are Ready: "web", "app=web", "deploy/web" or "svc/web". Raises CommandFailed.

        A selection needs at least one pod, and a workload a complete rollout. A bare name must exist already, as for `kubectl wait`.
        """
        if any(map(name_grammar.parse, pods)):
            self._wait_for_selections(pods, namespace, timeout)
            return
        words = ("wait", "-n", namespace, "--for=condition=Ready", *(f"pod/{pod}" for pod in pods))
        self._kubectl_wait(words, timeout, resume=words)

    def pod_ip(self, pod: str, namespace: str = "default") -> str:
        """Return a pod's address; for a selector, workload or Service, that of its first running pod."""
        if name_grammar.parse(pod):
            from . import pod_selection
            from .lab import find_lab

            return pod_selection.pod(find_lab(self.name), pod, namespace).addresses[0]
        return str(self.get("pod", pod, "-n", namespace)["status"]["podIP"])

    def _kubectl_wait(self, words: Sequence[str], timeout: float, *, resume: Sequence[str]) -> None:
        """Run a kubectl that waits. Its own timeout does not stretch on an overloaded machine, so `resume` waits for the rest."""
        deadline = patience.Deadline(timeout)
        while True:
            try:
                self.kubectl(*words, f"--timeout={timeout:g}s", timeout=timeout + 10)
                return
            except CommandFailed as failure:
                if not any(text in failure.done.stderr for text in _KUBECTL_TIMEOUTS):
                    raise
                if deadline.has_passed:
                    raise _KubectlTimeout(failure.done) from None
            words = resume
            timeout = max(deadline.remaining, 1)

    def _wait_for_selections(self, texts: Sequence[str], namespace: str, timeout: float) -> None:
        from moorings_core.base.polling import Attempts

        from . import pod_selection
        from .lab import find_lab

        lab = find_lab(self.name)
        references = [name_grammar.parse(text, namespace) or name_grammar.Reference(namespace, "pod", text) for text in texts]
        obstacles: list[str] = []
        for _ in Attempts(patience.Deadline(timeout), POLL_SECONDS):
            obstacles = [obstacle for reference in references for obstacle in pod_selection.obstacles(lab, reference)]
            if not obstacles:
                return
        raise CommandFailed(Done(["wait_ready", *texts], 1, "", "\n".join([f"not Ready after {timeout:g}s:", *obstacles])))

    def _exec_on_node(self, pod: str, command: Sequence[str], namespace: str, container: str, stdin: str, timeout: float) -> Done:
        from . import pod_selection
        from .lab import find_lab
        from .node import container_exec

        return container_exec.run(pod_selection.container(find_lab(self.name), pod, namespace, container), command, stdin, timeout)

    @property
    def _has_faults(self) -> bool:
        from .faults import records
        from .lab import find_lab

        with suppress(MooringsError, OSError):  # kubectl reports a missing lab
            return bool(records.active(find_lab(self.name)))
        return False

    @property
    def _is_local(self) -> bool:
        return all(getattr(type(self), member) is getattr(Cluster, member) for member in PROGRAM_MEMBERS)

    def _moorings_command(self, *words: str) -> list[str]:
        position = words.index("--") if "--" in words else len(words)
        return [sys.executable, "-m", "moorings_core.cli", *words[:position], "--name", self.name, *words[position:]]

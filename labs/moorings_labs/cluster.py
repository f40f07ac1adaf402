"""Tests drive a running lab through a `Cluster`, which runs commands, injects faults and measures traffic.

Its methods are synchronous, because a test waits for one thing at a time. Every wait has a timeout, which stretches up to fivefold while
the machine is overloaded.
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

from moorings_core.base import patience, search_path
from moorings_core.ports.errors import MooringsError

from . import layout as layouts
from . import name_grammar, outcomes
from .faults.handle import Fault
from .faults.keywords import FaultOptions
from .host import kubectl_program
from .machine_side import methods_run_on_machine
from .outcomes import CommandFailed as CommandFailed
from .outcomes import CommandTimeout, LabWarning
from .outcomes import Done as Done
from .outcomes import Outcome as Outcome
from .outcomes import run as run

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
_KUBECTL_START_SECONDS = 1


class WaitTimeout(MooringsError):
    """A condition did not hold in time. From `Cluster.wait_for`, the message has the last result and the cluster's latest events."""


class _DeletionTimeout(CommandFailed, WaitTimeout):
    """Objects were not gone in time. `Cluster.delete` documents both base classes."""


def _holds(result: object) -> bool:
    if isinstance(result, subprocess.CompletedProcess):
        return result.returncode == 0
    if inspect.isawaitable(result) or inspect.isroutine(result) or inspect.isgenerator(result) or isinstance(result, map | filter):
        raise TypeError(f"the function given to wait_for has returned {result!r}, which is always true: return its result")
    return bool(result)


@methods_run_on_machine(but=("inside", "wait_for"))
@dataclass(frozen=True, slots=True)
class Cluster:
    """A client for a running lab.

    Timeouts are in seconds, and `namespace` is the Kubernetes namespace in which names are looked up. A device is a node, host, router or
    switch. Methods import what they need when called, because every pytest run imports this module.

    Attributes:
        name: The lab's name, as `moorings list` shows it.
    """

    name: str

    @property
    def kubeconfig(self) -> Path:
        """The administrator's kubeconfig."""
        return layouts.root() / self.name / "kubeconfig"

    def moorings(self, *words: str, check: bool = True, timeout: float = 120) -> Done:
        """Run `moorings WORDS --name NAME` on this lab, and return its `Outcome`. Words after "--" stay last.

        Args:
            *words: The subcommand and its arguments.
            check: Whether to raise an error if the command fails.
            timeout: The time limit, in seconds.

        Raises:
            CommandFailed: The command failed, and `check` is true.
            CommandTimeout: The command did not finish in time.
        """
        return run(self._moorings_command(*words), check=check, timeout=timeout)

    def fault(self, kind: str, node: str, **options: Unpack[FaultOptions]) -> Fault:
        """Inject a fault now, as in `lab.fault("delay", "deploy/shop", peer="svc/db", port=5432, delay="300ms")`.

        The fault lasts until its `heal()`, or until the end of its `with` block, its test or fixture, or this process.

        Args:
            kind: A kind of `moorings fault`, such as "partition" or "kill".
            node: Any target, such as a node, a rack, a link or a label selector.
            **options: The command's options, with `_` for `-`.

        Raises:
            CommandFailed: An argument is wrong, or the fault can't be injected.
        """
        from .faults import calls

        return calls.start(self.name, kind, node, options, self.moorings, failure=CommandFailed)

    def kubectl(self, *words: str, stdin: str = "", check: bool = True, timeout: float = 90) -> Done:
        """Run the unmodified kubectl on this lab, and return its `Outcome`.

        Args:
            *words: The subcommand and its arguments.
            stdin: The text for the command's standard input.
            check: Whether to raise an error if the command fails.
            timeout: The time limit, in seconds.

        Raises:
            CommandFailed: The command failed, and `check` is true.
            CommandTimeout: The command outlasted `timeout`, or its own `--timeout` if that is longer.
        """
        timeout = max(timeout, outcomes.kubectl_seconds(words))
        return run([*self.kubectl_command(), *words], stdin=stdin, check=check, timeout=timeout)

    def kubectl_command(self) -> list[str]:
        """Return the command line that starts kubectl for this lab.

        Raises:
            NoKubectl: The program is not installed.
        """
        return [kubectl_program.require(), "--kubeconfig", str(self.kubeconfig)]

    def apply(self, text: str | os.PathLike[str], namespace: str = "default") -> None:
        """Apply manifests with `kubectl apply`.

        Args:
            text: The manifests as a string, or the `Path` of a file or directory.
            namespace: The namespace for objects that name none. Objects that name another one are refused, with one exception:
                for a `Path`, "default" lets each object keep its own namespace. For a string, it does not.

        Raises:
            CommandFailed: The manifests could not be applied.
        """
        if isinstance(text, os.PathLike):
            flags = () if namespace == "default" else ("-n", namespace)  # with -n, kubectl refuses objects of other namespaces
            self.kubectl("apply", *flags, "-f", os.fspath(text))
        else:
            self.kubectl("apply", "-n", namespace, "-f", "-", stdin=text)

    def get(self, *words: str) -> Any:
        """Return the decoded output of `kubectl get WORDS -o json`.

        Raises:
            CommandFailed: The command failed, for example because the object does not exist.
        """
        return json.loads(self.kubectl("get", *words, "-o", "json").stdout)

    def delete(self, kind: str, *names: str, namespace: str = "default", wait: bool = True, timeout: float = 90) -> None:
        """Delete objects with `kubectl delete KIND NAMES`, and wait until they are gone unless `wait` is false.

        Args:
            kind: The kind, as kubectl takes it, such as "pod" or "pvc".
            *names: The objects' names. A new object with one of these names is not awaited.
            namespace: Their namespace.
            wait: Whether to wait until they are gone.
            timeout: How long to wait.

        Raises:
            CommandFailed: The command failed, for example because an object does not exist.
            WaitTimeout: The objects were not gone in time. This error is also a `CommandFailed`.
        """
        # One kubectl waits to the end, since only it can tell these objects from successors with the same names.
        limit = timeout + _KUBECTL_START_SECONDS if wait else COMMAND_SECONDS
        try:
            self.kubectl("delete", kind, *names, "-n", namespace, f"--wait={str(wait).lower()}", timeout=limit)
        except CommandTimeout as late:
            message = f"{kind} {' or '.join(names)} is gone: not after {timeout:g}s\n{self._latest_events()}"
            raise _DeletionTimeout(Done(late.cmd, 1, "", message)) from None

    def create_namespace(self, name: str) -> None:
        """Create a namespace, and wait for its ServiceAccount `default`, which pods need.

        Raises:
            CommandFailed: The namespace can't be created.
            WaitTimeout: The ServiceAccount did not appear.
        """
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
        """Run a command in a pod, even behind a partition, and return an `Outcome` that is true if it succeeded.

        With a bare pod name and no timeout, a missing pod or program counts as a failed command, as with `kubectl exec`.

        Args:
            pod: A pod's name, or a selection such as "app=db", "sts/db" or "svc/db", whose first pod is used.
            *command: The program and its arguments.
            namespace: The pod's namespace.
            container: The container's name, or "" for the pod's default.
            check: Whether to raise an error if the command fails.
            stdin: The text for the command's standard input.
            timeout: The time limit, 90 seconds by default.

        Raises:
            CommandFailed: The command failed, and `check` is true.
            CommandTimeout: The command did not finish in time.
            NoSuchEndpoint: No running pod or container matches.
            NotStarted: The container is not running, or lacks the program.
            ValueError: The command is empty, or the timeout is not above 0 and at most a day.
        """
        from .lab import LabError
        from .node.container_exec import NotStarted

        seconds = COMMAND_SECONDS if timeout is None else timeout
        if not command or not 0 < seconds <= MAX_COMMAND_SECONDS:
            raise ValueError(f"exec needs a command, and a timeout above 0 and up to {MAX_COMMAND_SECONDS} seconds")
        done = None
        refusal = None
        if timeout or name_grammar.parse(pod):
            done = self._exec_on_node(pod, command, namespace, container, stdin, seconds)
        elif self._has_faults:
            with suppress(LabError, NotStarted):  # kubectl reports it
                done = self._exec_on_node(pod, command, namespace, container, stdin, seconds)
        if done is None:
            flags = [*(["-c", container] if container else []), *(["-i"] if stdin else [])]
            done = self.kubectl("exec", "-n", namespace, pod, *flags, "--", *command, check=check, stdin=stdin)
            refusal = outcomes.KUBECTL_REFUSAL
        if check and done.returncode:
            raise CommandFailed(done)
        outcomes.warn_unless_started("exec", done, refusal)
        return done

    def inside(self, source: str | Endpoint, *, namespace: str = "default") -> AbstractContextManager[None]:
        """Give a `with` block the network and DNS of a pod or device: `with lab.inside("client"): httpx.get("http://shop/")`.

        This applies to any library, and to the threads and subprocesses that the block starts.

        Args:
            source: The device or pod to enter.
            namespace: The namespace in which to look up pods and Services.

        Raises:
            LabError: The source can't be found or entered, the event loop is not asyncio's own, or another of its tasks is in such a block.
        """
        from .inside.block import Block

        return Block(self.name, source, namespace)

    def load_image(self, image: str | os.PathLike[str]) -> list[str]:
        """Load images into all present and future nodes, and return their full names. The tag `latest` causes a `LabWarning`.

        Args:
            image: An archive, an OCI directory, or the name of an image in the local Docker, Podman or containerd.

        Raises:
            NoSuchImage: No runtime on this machine has an image of that name.
            ImageError: The image can't be read or imported.
            LabError: The lab can't be used.
        """
        from .lab import find_lab
        from .lifecycle import image_loading

        archive = image_loading.load_one(find_lab(self.name), image if isinstance(image, str) else os.path.abspath(image))
        for warning in archive.warnings:
            warnings.warn(warning, LabWarning, stacklevel=3)
        return list(archive.names)

    def node(self, node: str, *command: str, check: bool = True, timeout: float = 60) -> str:
        """Run a command inside a node, and return its standard output.

        Args:
            node: The node's name.
            *command: The program and its arguments.
            check: Whether to raise an error if the command fails.
            timeout: The time limit, in seconds.

        Raises:
            CommandFailed: The command failed, and `check` is true.
            CommandTimeout: The command did not finish in time.
            ValueError: The command is empty.
        """
        from . import node_entry
        from .lab import find_lab

        if not command:
            raise ValueError("node needs a command")
        title = self._moorings_command("exec", node, "--", *command)
        environment = outcomes.inherited_environment()
        try:
            lab = find_lab(self.name, needs_backends=False)  # only the lab's own processes may have them
            entry = node_entry.entry_for(lab, node, command, environment | search_path.for_root(environment))
        except (MooringsError, OSError) as error:
            done = outcomes.refused(title, error)
        else:
            done = outcomes.run_with(entry.environment, [*entry.enter, "env", "--", *entry.command], check=False, timeout=timeout)
        if check and done.returncode != 0:
            raise CommandFailed(Done(title, done.returncode, done.stdout, done.stderr))
        outcomes.warn_unless_started("node", done, outcomes.MOORINGS_REFUSAL)
        return done.stdout

    def capture(self, target: str, filter: str = "", *, interface: str = "", count: int = 0, namespace: str = "default") -> Capture:
        """Start to capture packets, and return the capture once it is listening.

        Args:
            target: A device, a pod, or a link as "A:B".
            filter: A filter expression, as for tcpdump.
            interface: One interface to listen on. The default is all of a device's links, or all of a pod's interfaces except lo.
            count: Keep only this many packets from the start, or all for 0.
            namespace: The namespace in which to look up pods and Services.

        Raises:
            InstrumentError: An argument is wrong, or the capture can't start.
            LabError: The device or pod can't be found.
            NotInTopology: The lab has no such link.
        """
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
        """Send crafted packets once from a device or pod, and return the answers.

        Args:
            source: The device or pod that sends.
            packets: Up to 4,096 scapy packets, or strings in scapy's notation. Source addresses that they omit are filled in.
            timeout: How long to wait for answers.
            interface: The interface to send from. By default, the source's routes decide.
            namespace: The namespace in which to look up pods and Services.

        Raises:
            InstrumentError: An argument is wrong, or a name can't be resolved.
            LabError: The source can't be found.
        """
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
        """Start to send requests at a steady rate, and return the running load.

        Args:
            url: The target, with the scheme http, https, tcp, udp, echo or dns.
            source: The device or pod that sends.
            rate: The requests per second.
            timeout: The time limit of each request.
            wait: How long to wait for a first good answer before counting begins, or 0 to begin at once.
            keep_alive: Whether to reuse HTTP connections and UDP sockets, including those for DNS.
            headers: Additional HTTP headers.
            payload: The data to send. It makes an HTTP request a POST.
            expect: The data that every answer must contain.
            namespace: The namespace in which to look up pods and Services.

        Raises:
            InstrumentError: An argument is wrong, the host can't be resolved, or no good answer came within `wait`.
            LabError: The source can't be found.
        """
        from .instruments.loads import load, targets
        from .lab import find_lab

        target = targets.parse(url, headers=headers, payload=payload, expect=expect, keep_alive=keep_alive)
        return load.start(find_lab(self.name), url, target, source, rate=rate, timeout=timeout, wait=wait, namespace=namespace)

    def mixed_load(self, parts: Sequence[Traffic], source: str | Endpoint, *, wait: float = 30, namespace: str = "default") -> Load:
        """Start to send several kinds of request from one process. The errors are as for `load`.

        Args:
            parts: From 1 to 100 kinds of request. The load's figures are their sums, and `report.parts` has those of each.
            source: The device or pod that sends.
            wait: How long to wait for first good answers before counting begins, or 0 to begin at once.
            namespace: The namespace in which to look up pods and Services.
        """
        from .instruments.loads import load
        from .lab import find_lab

        return load.start_mixed(find_lab(self.name), parts, source, wait=wait, namespace=namespace)

    def wait_for(self, what: str, look: Callable[[], Any], timeout: float = 30) -> Any:
        """Call a function until it returns a true value, and return that value.

        Args:
            what: A description of the condition, for the error message.
            look: The function. A command that fails or times out, a `LookupError`, and a pod that is not running all mean "not yet".
            timeout: The time limit, in seconds.

        Raises:
            WaitTimeout: The condition did not hold in time.
            TypeError: The function returned something that is always true, such as a coroutine or a generator.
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
        raise WaitTimeout(f"{what}: not after {timeout:g}s; last: {seen!r}\n{self._latest_events()}")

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
        """Follow a real packet and its reply. For example, `lab.trace("client", "svc/shop:80").drop` says where it ended and why.

        Args:
            source: The pod, node, host or router that sends.
            destination: A device, pod, Service or address, optionally with ":PORT".
            protocol: "tcp", "udp" or "icmp". The default is the Service's protocol, or else TCP with a port and ICMP without.
            size: The size of the IP packet, from 80 to 65,000 bytes, or 0 for the default.
            family: The IP version, 4 or 6. By default, one that both ends have is preferred.
            timeout: How long to wait for the reply.
            namespace: The namespace in which to look up pods and Services.

        Raises:
            LabError: An end can't be found, or no such packet can be sent.
        """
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
        """Probe every combination of source, destination and port.

        For example, `lab.reachability("app=web", "db", [5432, "icmp"]).assert_all("reached")`.

        Args:
            sources: Names or selectors, or None for all nodes, all hosts and the namespace's pods.
            destinations: The same as for `sources`, or Services or addresses. Each may have its own ":PORT".
            ports: Ports such as 80, "udp/53" or "icmp". The default is a Service's own ports, and otherwise ICMP.
            size: The size of each IP packet, from 80 to 65,000 bytes, or 0 for the default.
            family: The IP version, 4 or 6. By default, one that both ends have is preferred.
            timeout: How long to wait for replies, in seconds.
            namespace: The namespace in which to look up pods and Services.

        Raises:
            LabError: An end can't be found, an argument is wrong, or there are too many combinations.
        """
        from .lab import find_lab
        from .tracing.reachability import measure

        return measure(find_lab(self.name), sources, destinations, ports, size=size, family=family, timeout=timeout, namespace=namespace)

    def wait_ready(self, *pods: str, namespace: str = "default", timeout: float = 60) -> None:
        """Wait until pods are Ready. A selection needs at least one pod, and a workload needs a complete rollout.

        Args:
            *pods: Names or selections, such as "web", "app=web", "deploy/web" or "svc/web".
            namespace: Their namespace.
            timeout: How long to wait.

        Raises:
            CommandFailed: The pods were not Ready in time. As with `kubectl wait`, bare names also fail if they don't exist yet.
                A pod that has ended for good fails at once, with its exit code and the last lines of its log.
        """
        from . import pod_waiting

        if any(map(name_grammar.parse, pods)):
            pod_waiting.for_selections(self.kubectl, self.name, pods, namespace, timeout)
        else:
            pod_waiting.for_names(self.kubectl, pods, namespace, timeout)

    def pod_ip(self, pod: str, namespace: str = "default") -> str:
        """Return a pod's address; for a selector, workload or Service, that of its first running pod.

        Args:
            pod: A pod's name, or a selection such as "app=db", "sts/db" or "svc/db".
            namespace: The pod's namespace.
        """
        if name_grammar.parse(pod):
            from . import pod_selection
            from .lab import find_lab

            return pod_selection.pod(find_lab(self.name), pod, namespace).addresses[0]
        return str(self.get("pod", pod, "-n", namespace)["status"]["podIP"])

    def _latest_events(self) -> str:
        events = self.kubectl("get", "events", "-A", "--sort-by=.metadata.creationTimestamp", check=False).stdout
        return "\n".join(events.splitlines()[-15:])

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

    def _moorings_command(self, *words: str) -> list[str]:
        position = words.index("--") if "--" in words else len(words)
        return [sys.executable, "-m", "moorings_core.cli", *words[:position], "--name", self.name, *words[position:]]

"""Probe pods, and the commands that they run to try a hop."""

import shlex
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from moorings_core.base.component_helpers.probe_pods import SERVE, STAY, addresses_of, last_words, probe_spec, url_of
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import PODS
from moorings_core.client.warning_events import last_warning
from moorings_core.ports.errors import ApiError, Forbidden
from moorings_core.ports.findings import Failed, Failure
from moorings_core.ports.objects import Object, name_of

from .pod_exec import output_of
from .results import Settings
from .waiting import attempts, together
from .workspace import Workspace

BYTES_PORT = 8081
"""Reads a number, and sends that many bytes in one write"""
SERVE_BYTES = f"echo 'read size; exec dd if=/dev/zero bs=$size count=1 2>&-' > /tmp/bytes; nc -ll -p {BYTES_PORT} -e sh /tmp/bytes &"
REQUEST_SECONDS = 2
MAX_ANSWER_BYTES = 1000
NO_ANSWER = f"no answer in {REQUEST_SECONDS} s"
IMAGE_ERRORS = ("ErrImagePull", "ImagePullBackOff", "InvalidImageName")


@dataclass(frozen=True, slots=True)
class Probe:
    """A running probe pod. It answers HTTP requests with its token."""

    name: str
    role: str
    token: str
    node: str
    node_address: str
    addresses: tuple[str, ...]
    mtu: int
    resolv_conf: tuple[str, ...]
    """The words of the file"""


@dataclass(frozen=True, slots=True)
class Hop:
    """A shell command in a probe, and the word that it prints if the hop works."""

    source: Probe
    destination: str
    command: str
    expected: str

    def failure(self, observed: str, cause: str) -> Failure:
        """Return this hop as a failure."""
        return Failure(f"pod on {self.source.node} -> {self.destination}", observed, cause)


def http_hop(source: Probe, destination: str, url: str, server: Probe, host: str = "") -> Hop:
    """Return a request that has to end at `server`."""
    header = ["--header", f"Host: {host}"] if host else []
    command = shlex.join(["timeout", str(REQUEST_SECONDS), "wget", "-Y", "off", "-qO-", *header, url])
    return Hop(source, destination, command, server.token)


def direct_hop(source: Probe, server: Probe, address: str = "") -> Hop:
    """Return a request to a pod's own address."""
    address = address or server.addresses[0]
    return http_hop(source, f"pod on {server.node} ({address})", url_of(address), server)


class Prober:
    """Starts probes and tries hops. Methods raise Failed and ApiError."""

    def __init__(self, client: HttpClient, workspace: Workspace, settings: Settings) -> None:
        self._client = client
        self._workspace = workspace
        self._settings = settings

    async def start(self, role: str, node: str) -> Probe:
        """Return a probe that runs on a node."""
        token = f"{role}.{self._workspace.id}"
        spec = probe_spec(self._settings.image, f"{SERVE} || exit; {SERVE_BYTES} {STAY}", token, node)
        pod = await self.until_phase(await self.create_pod(role, spec), "Running")
        if pod["status"]["phase"] != "Running":
            raise Failed.at(await self.start_failure(pod, "the node's runtime or CNI plugin fails, or --image is not a busybox"))
        name = name_of(pod)
        mtu, resolv_conf = await self._run(name, node, ["cat /sys/class/net/eth0/mtu", "grep -v '^#' /etc/resolv.conf"])
        addresses = tuple(addresses_of(pod))
        return Probe(
            name, role, token, node, pod["status"]["hostIP"], addresses, int(mtu) if mtu.isdecimal() else 0, (*resolv_conf.split(),)
        )

    async def create_pod(self, role: str, spec: Object) -> Object:
        """Create a pod. If a LimitRange refuses its resources, it takes that range's defaults."""
        try:
            return await self._workspace.create(PODS, role, spec)
        except Forbidden as error:
            if " per Container is " not in str(error):  # upstream's plugin/pkg/admission/limitranger
                raise
        containers = [container | {"resources": {}} for container in spec["containers"]]
        return await self._workspace.create(PODS, role, spec | {"containers": containers})

    async def until_phase(self, pod: Object, phase: str) -> Object:
        """Return a pod when it has reached a phase, has failed, or time is up."""
        async for _ in attempts(self._settings.timeout):
            pod = await self._workspace.read(PODS, pod)
            if pod["status"]["phase"] in (phase, "Failed") or lacks_image(pod):
                break
        return pod

    async def start_failure(self, pod: Object, cause: str) -> Failure:
        """Return why a pod has not started."""
        observed = [last_words(pod), await last_warning(self._client, pod)]
        if lacks_image(pod):
            cause = f"the node can't pull {self._settings.image}: name a busybox that it can with --image"
        hop = f"starting a pod on {pod['spec'].get('nodeName') or 'any node'}"
        return Failure(hop, "; ".join(filter(None, dict.fromkeys(observed))) or f"it is {pod['status']['phase']}", cause)

    async def broken(self, hops: Sequence[Hop], seconds: float | None = None) -> dict[Hop, str]:
        """Return the hops that have not worked within a time, by default --settle, and what they printed last."""
        remaining = dict.fromkeys(hops, "")
        async for _ in attempts(self._settings.settle if seconds is None else seconds):
            by_source = defaultdict(list)
            for hop in remaining:
                by_source[hop.source].append(hop)
            outcomes = await together(self._try(source, batch) for source, batch in by_source.items())
            remaining = {hop: answer for outcome in outcomes for hop, answer in outcome.items()}
            if not remaining:
                break
        return remaining

    async def _try(self, source: Probe, hops: Sequence[Hop]) -> dict[Hop, str]:
        answers = await self._run(source.name, source.node, [hop.command for hop in hops])
        return {hop: answer or NO_ANSWER for hop, answer in zip(hops, answers, strict=True) if hop.expected not in answer.split()}

    async def _run(self, pod: str, node: str, commands: Sequence[str]) -> list[str]:
        """Run commands at the same time in one exec. Each prints one line, which is shorter than PIPE_BUF and so stays whole."""
        line = f"""echo "$n $(sh -c "$command" 2>&1 | head -c {MAX_ANSWER_BYTES} | tr -c ' -~' ' ')" """
        script = f"n=0; for command; do {line} & n=$((n+1)); done; wait"
        command = ["sh", "-c", script, "sh", *commands]
        try:
            output = await output_of(self._client, self._workspace.namespace, pod, command, self._settings.timeout)
        except Forbidden:
            raise
        except ApiError as error:
            cause = "the API server does not reach the node's port 10250, or the pod has ended"
            raise Failed.at(Failure(f"API server -> pod on {node} (exec)", str(error), cause)) from error
        answers = {words[0]: " ".join(words[1:]) for words in map(str.split, output.replace("Terminated", "").splitlines()) if words}
        return [answers.get(str(number), "") for number in range(len(commands))]


def lacks_image(pod: Object) -> bool:
    """Whether pulling a pod's image has failed."""
    return any(entry["state"].get("waiting", {}).get("reason") in IMAGE_ERRORS for entry in pod["status"].get("containerStatuses") or ())

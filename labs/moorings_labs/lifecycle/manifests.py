"""Applies `lab.manifests` with kubectl, and waits until their workloads and load balancers serve."""

import asyncio
import json
from collections.abc import Sequence
from ipaddress import ip_network

from moorings_cloud.metal.eligibility import Nodes
from moorings_core.base import patience, programs
from moorings_core.client.resources import EVENTS, PODS
from moorings_core.ports.objects import Object, name_of
from moorings_labs.access import api_objects, pod_reasons
from moorings_labs.host import kubectl_program
from moorings_labs.lab import Lab, LabError

from . import convergence

WORKLOADS = ("Deployment", "StatefulSet", "DaemonSet")


async def apply(lab: Lab, paths: Sequence[str], timeout: float, *, waits: bool = True) -> None:
    """Apply files and directories, each once those before it are ready, unless `waits` is false. Raises LabError, NoKubectl."""
    for path in paths:
        applied = json.loads(await _kubectl(lab, "apply", "-f", path, "-o", "json", wait=timeout))
        objects: list[Object] = applied["items"] if applied["kind"] == "List" else [applied]
        for item in objects:
            if waits and (words := _wait_command(lab, item)):
                await _wait(lab, item, words, timeout)
        if convergence.is_peered(lab, lab.config.cloud.parameters):
            for service in filter(_is_load_balancer, objects):
                await convergence.of_announcements(lab, await _announcers(lab, service), timeout)


async def _wait(lab: Lab, item: Object, words: Sequence[str], timeout: float) -> None:
    longest = timeout * patience.MAX_STRETCH
    try:
        async with patience.timeout(timeout):
            await _kubectl(lab, *words, *_reference(item), f"--timeout={longest:g}s", wait=longest)
        return
    except TimeoutError:
        problem = f"lab.manifests: {_reference(item)[0]} is not ready after {timeout:g}s"
    except LabError as error:
        problem = str(error)
    raise LabError("\n  ".join([problem, *await asyncio.to_thread(_reasons, lab)]))


def _reasons(lab: Lab) -> list[str]:
    """Look at all pods, since a workload often waits for another one."""
    try:
        events = api_objects.list_of(lab, EVENTS)
        pods = api_objects.list_of(lab, PODS)
    except LabError as error:
        return [str(error)]
    refusals = {event["involvedObject"]["name"]: event["message"] for event in events if event.get("reason") == "FailedCreate"}
    return [*(f"{owner}: {message}" for owner, message in refusals.items()), *pod_reasons.describe(pods, events)]


def _wait_command(lab: Lab, item: Object) -> tuple[str, ...]:
    if item["apiVersion"] == "apps/v1" and item["kind"] in WORKLOADS and item["spec"].get("updateStrategy", {}).get("type") != "OnDelete":
        return ("rollout", "status")
    if item["kind"] == "Pod" and item["spec"].get("restartPolicy") == "Always":
        return ("wait", "--for=condition=Ready")
    if item["kind"] == "CustomResourceDefinition":
        return ("wait", "--for=condition=Established")
    if _is_load_balancer(item) and lab.config.cloud.backend == "metal":
        return ("wait", "--for=jsonpath={.status.loadBalancer.ingress[0].ip}")
    return ()


def _is_load_balancer(item: Object) -> bool:
    return item["kind"] == "Service" and item["spec"].get("type") == "LoadBalancer" and not item["spec"].get("loadBalancerClass")


def _reference(item: Object) -> tuple[str, ...]:
    return (f"{item['kind']}/{name_of(item)}", f"--namespace={item['metadata'].get('namespace', 'default')}")


async def _announcers(lab: Lab, service: Object) -> dict[str, list[str]]:
    service = json.loads(await _kubectl(lab, "get", *_reference(service), "-o", "json"))
    nodes = Nodes()
    for item in json.loads(await _kubectl(lab, "get", "nodes,endpointslices", "-A", "-o", "json"))["items"]:
        (nodes.changed if item["kind"] == "Node" else nodes.slice_changed)(None, item)
    names = [node.name for node in lab.config.lab.nodes if nodes.may_announce(node.name, service)]
    return {str(ip_network(ingress["ip"])): names for ingress in service["status"]["loadBalancer"]["ingress"]}


async def _kubectl(lab: Lab, *words: str, wait: float = 0) -> bytes:
    command = [kubectl_program.require(), f"--kubeconfig={lab.layout.kubeconfig}", f"--cache-dir={lab.layout.run}/kubectl", *words]
    done = await programs.run_async(command, timeout=wait + programs.GENEROUS_SECONDS, check=False)
    if done.returncode:
        raise LabError(f"lab.manifests: `kubectl {' '.join(words)}` failed: {done.stderr.strip()}")
    return done.stdout_bytes

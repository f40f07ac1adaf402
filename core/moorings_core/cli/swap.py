"""`moorings swap`: creates a BackendSwap and watches it. The cluster leads the swap."""

from __future__ import annotations

import functools
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import click

from moorings_core.base.terminal.progress import say
from moorings_core.base.terminal.signals import ended_by_signals
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import name_of

from .cluster_options import ChosenCluster, Verb, unannounced, with_cluster
from .option_types import Seconds, WholeSeconds
from .options import Group
from .plan_options import with_review, with_waivers
from .swap_options import PARAMETERS, WAIT, checked_seconds, parameter_patch, timeout_option
from .swap_storage import storage

if TYPE_CHECKING:
    from moorings_core.base.terminal.plan_review import Review
    from moorings_core.client.http import HttpClient
    from moorings_core.swaps.backend_swap import Options, Spec
    from moorings_core.swaps.choice import Choice

FORCE = click.option("--force", is_flag=True, help="the same as all --skip flags, and the --allow flags that take no value")
RESULTS = {
    "network": "network is {backend} on {nodes} after {seconds:.2f} s",
    "services": "the proxy is {backend} on {nodes} after {seconds:.2f} s",
    "dns": "DNS is {backend} on {nodes} after {seconds:.2f} s",
    "gateway": "the gateway is {backend} on {nodes} after {seconds:.2f} s",
    "cloud": "the cloud is {backend} after {seconds:.2f} s",
    "store": "the store is {backend} after {seconds:.2f} s",
}


@click.group("swap", cls=Group)
def command() -> None:
    """Swap a backend of a running cluster, or change its parameters. The swap continues if this command is interrupted.

    Example: moorings swap proxy ipvs
    """


def _swap_verb(name: str, default_timeout: float, *offered: Waiver) -> Callable[[Callable[..., Spec]], click.Command]:
    """Make a verb of a function that turns a port's own options into its part of the spec."""

    def register(own_part: Callable[..., Spec]) -> click.Command:
        @command.command(name)
        @click.argument("backend")
        @with_cluster
        @PARAMETERS
        @timeout_option(default_timeout)
        @with_review
        @with_waivers(*offered, Waiver.SKIP_HEALTH_CHECK)
        @WAIT
        @unannounced
        @functools.wraps(own_part)
        def verb(
            backend: str,
            cluster: ChosenCluster,
            given: tuple[str, ...],
            timeout: float,
            review: Review,
            waivers: frozenset[Waiver],
            wait: bool,
            **own: Any,
        ) -> None:
            from moorings_core.swaps.backend_swap import waiver_options

            if not backend:
                raise click.UsageError("BACKEND is empty: `moorings backends` lists them")
            spec = own_part(**own) | {"backend": backend, "parameters": parameter_patch(given), "timeoutSeconds": timeout}
            if waivers:
                spec["options"] = spec.get("options", {}) | waiver_options(waivers)
            with ended_by_signals():
                cluster.run(lambda client: _swap(client, cluster, spec, review, wait=wait))

        return verb

    return register


def _drain_option(default: float, meaning: str) -> Callable[[Verb], Verb]:
    return click.option("--drain", type=Seconds(), default=default, show_default=True, callback=checked_seconds, help=meaning)


@_swap_verb("network", 60.0, Waiver.SKIP_PROBES, Waiver.ALLOW_UNOWNED_PODS, Waiver.ALLOW_PARTITION, Waiver.ALLOW_STRANDING)
@click.option("--mtu", metavar="BYTES|auto", help="the MTU of pods, including running pods")
@FORCE
@click.option("--drain", type=WholeSeconds(1, 86400), help="seconds to drain one node in a swap to or from external  [default: 300]")
def network(mtu: str | None, force: bool, drain: int | None) -> Spec:
    """Swap the network backend without losing packets.

    The default --timeout is 60 seconds, while a BackendSwap without timeoutSeconds gets 120. Pass a longer timeout if a cloud has to
    create routes.

    Example: moorings swap network underlay -p outside=true
    """
    options: Options = {"force": True} if force else {}
    if drain:
        options["drainSeconds"] = drain
    return {"port": "network", "settings": {} if mtu is None else parameter_patch([f"mtu={mtu}"]), "options": options}


@_swap_verb("proxy", 60.0, Waiver.SKIP_PROBES)
@FORCE
def proxy(force: bool) -> Spec:
    """Swap the service proxy without dropping connections. `swap proxy` and `swap services` are the same command.

    Example: moorings swap proxy ipvs
    """
    return {"port": "services", "options": {"force": force}}


@_swap_verb("dns", 60.0, Waiver.SKIP_PROBES, Waiver.ALLOW_DNS_LOSS)
@click.option("--upstream", multiple=True, metavar="ADDRESS", help="a DNS server for names outside the cluster")
@click.option("--resolv-conf", metavar="PATH", help="the file on each node that lists upstream DNS servers")
@click.option("--allow-queries-from", multiple=True, metavar="CIDR", help="a range outside the cluster whose queries are answered")
@click.option("--allow-metrics-from", multiple=True, metavar="CIDR", help="a range outside the cluster that may read the metrics")
@click.option(
    "--stub-domain", multiple=True, metavar="DOMAIN=SERVERS", help="send a domain's queries to these servers, separated by commas"
)
@click.option("--host", multiple=True, metavar="NAME=ADDRESSES", help="answer a name with these addresses, separated by commas")
@click.option("--rewrite", multiple=True, metavar="NAME=TARGET", help="answer a name with the records of another name")
@FORCE
def dns(
    upstream: tuple[str, ...],
    resolv_conf: str | None,
    allow_queries_from: tuple[str, ...],
    allow_metrics_from: tuple[str, ...],
    force: bool,
    stub_domain: tuple[str, ...] = (),
    host: tuple[str, ...] = (),
    rewrite: tuple[str, ...] = (),
) -> Spec:
    """Swap cluster DNS or its settings. A repeated option replaces the whole list, and "" restores the default.

    --stub-domain, --host and --rewrite change single entries and keep the others; NAME= removes one.

    Example: moorings swap dns builtin --upstream 192.0.2.53 --upstream 192.0.2.54
    """
    lists = {"upstreams": upstream, "allowQueriesFrom": allow_queries_from, "allowMetricsFrom": allow_metrics_from}
    settings: dict[str, object] = {name: list(filter(None, values)) or None for name, values in lists.items() if values}
    if resolv_conf is not None:
        settings["resolvConf"] = resolv_conf or None
    for field, entries in {"stubDomains": stub_domain, "hosts": host, "rewrites": rewrite}.items():
        if entries:
            settings[field] = dict(_dns_entry(entry, is_list=field != "rewrites") for entry in entries if entry) or None
    return {"port": "dns", "settings": settings, "options": {"force": force}}


def _dns_entry(entry: str, *, is_list: bool) -> tuple[str, object]:
    name, equals, value = (part.strip() for part in entry.partition("="))
    if not equals:
        raise click.UsageError(f"expected NAME=VALUE, or NAME= to remove an entry, got {entry!r}")
    return name.lower().removesuffix("."), (value.replace(",", " ").split() if is_list else value) or None


@_swap_verb("gateway", 120.0, Waiver.SKIP_PROBES)
@_drain_option(3.0, "seconds for load balancers to stop using ports that will close")
def gateway(drain: float) -> Spec:
    """Swap the backend for Ingresses and Gateways. Example: moorings swap gateway haproxy -p accessLog=false"""
    return {"port": "gateway", "options": {"drainSeconds": drain}}


@_swap_verb("cloud", 900.0, Waiver.ALLOW_STRANDING, Waiver.SKIP_PROBES)
@_drain_option(30.0, "seconds for which a Service keeps its old address after the new address works")
def cloud(drain: float) -> Spec:
    """Move all load balancers to another cloud. Each Service has both addresses until the new address works.

    Example: moorings swap cloud gce -p project=my-project -p region=europe-west4 -p network=default
    """
    return {"port": "cloud", "options": {"drainSeconds": drain}}


@_swap_verb("store", 120.0)
def store() -> Spec:
    """Move all objects to another store without losing a write or a watch.

    Example: moorings swap store etcd -p endpoints=https://10.0.0.5:2379 -p ca=/pki/ca.crt -p cert=/pki/client.crt -p key=/pki/client.key
    """
    return {"port": "store"}


command.add_command(proxy, "services")
command.add_command(storage)


async def _swap(client: HttpClient, cluster: ChosenCluster, spec: Spec, review: Review, *, wait: bool) -> None:
    from moorings_core.swaps import swap_planning, swapping
    from moorings_core.swaps.requests import create_swap

    source = await swapping.present_choice(client, spec)
    spec = spec | {"parameters": {**_lab_parameters(cluster, spec, source), **spec["parameters"]}}
    step = await swap_planning.accepted_swap(client, spec, review, cluster.lab_name(), waits=wait)
    if step is None:
        return
    started = time.monotonic()
    if not wait:
        review.report(f"backendswap/{name_of(await create_swap(client, step.spec))}")
        return
    status = await swapping.follow(client, step.spec, say, shown=step.notes)
    absent = swapping.absent_nodes(status)
    nodes = "all Ready nodes" if absent else "all nodes"
    result = RESULTS[spec["port"]].format(backend=spec["backend"], nodes=nodes, seconds=time.monotonic() - started)
    has_left_a_cloud = spec["port"] == "cloud" and status["source"]["backend"] != spec["backend"]
    review.report(f"{result}, and nothing is left in the previous one" if has_left_a_cloud else result)
    if absent:
        say(f"not confirmed by {', '.join(absent)}: not Ready")


def _lab_parameters(cluster: ChosenCluster, spec: Spec, source: Choice) -> dict[str, object]:
    """Return a lab's defaults for a new backend. The present one repeats its own values, so a repeated command finds its swap."""
    from moorings_core.config.kubeconfig_choice import labs

    lab = cluster.lab_name()
    if lab is None:
        return {}
    defaults = labs(lab).default_parameters(lab, spec["port"], spec["backend"])
    if source.backend != spec["backend"]:
        return defaults
    return {name: value for name, value in source.parameters.items() if name in defaults}

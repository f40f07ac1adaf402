"""The lab argument of commands: LAB or LAB/NODE, and the default lab, which `up` creates when it gets no name.

Core's verbs reach labs through this module (`kubeconfig_choice.Labs`). Only click is imported here, as in `cli`.
"""

from __future__ import annotations

import functools
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource
from click.shell_completion import CompletionItem

from moorings_core.cli.cluster_choice import LAB_VARIABLE
from moorings_core.cli.cluster_options import LAB_ARGUMENT, ChosenCluster, Verb, complete_lab

if TYPE_CHECKING:
    from moorings_core.base.terminal.plan_review import Preview
    from moorings_core.clusters.apply.site import Site
    from moorings_labs.lab import Lab

DEFAULT = "moorings"


def names() -> list[str]:
    """Return the names of this machine's labs."""
    from moorings_labs import layout

    return [state.name for state in layout.all_labs()]


def complete_nodes(context: click.Context, parameter: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Complete the names of a lab's nodes."""
    from moorings_core.ports.errors import MooringsError
    from moorings_labs import layout

    flags = context.params
    cluster = ChosenCluster(flags.get("name"), flags.get("kubeconfig"), flags.get("context"), must_announce=False)
    try:
        state = layout.load(cluster.required_lab())
        return [CompletionItem(node) for node, _ in (state.nodes if state else ()) if node.startswith(incomplete)]
    except (MooringsError, OSError, click.UsageError):
        return []


NAME = click.option(
    "--name",
    envvar=LAB_VARIABLE,
    metavar="LAB",
    shell_complete=complete_lab,
    help="the lab; default: the one created by `up` without a name",
)
NODE = click.argument("node_name", metavar="[LAB/]NODE", shell_complete=complete_nodes)


def with_lab_argument(verb: Verb) -> Verb:
    """Give a verb its lab as `name`: from its last word or from --name, None without either.

    It is for the verbs that create or delete a lab or its context, so the current context must not choose for them.
    """

    @functools.wraps(verb)
    def called(*words: Any, name: str | None, lab: str | None, **options: Any) -> Any:
        is_flag = click.get_current_context().get_parameter_source("name") is ParameterSource.COMMANDLINE
        if is_flag and lab not in (None, name):
            raise click.UsageError(f"two labs are named, {lab!r} and {name!r}: leave one out")
        return verb(*words, name=name if lab is None else lab, **options)

    return LAB_ARGUMENT(NAME(called))


def announce_lab(name: str, *, dry_run: bool = False, output: str = "text") -> Preview:
    """Print the lab that a verb changes, or leave that to the plan of a dry run. A missing lab gets only the verb's error."""
    from moorings_core.base.terminal.plan_review import Preview, announce
    from moorings_labs import layout

    return announce(f"lab {name}", dry_run=dry_run, output=output) if layout.load(name) else Preview(f"lab {name}", output=output)


def lab_of(kubeconfig: Path) -> str | None:
    """Return the lab that a kubeconfig's current context leads to, as far as this user can read both."""
    from moorings_labs.access import lab_identity

    return lab_identity.lab_of(kubeconfig)


def exists(lab: str) -> bool:
    """Whether this machine has a lab of that name. Raises BrokenState, NotRoot."""
    from moorings_labs import layout

    return layout.load(lab) is not None


def cluster_name(lab: str) -> str:
    """Return the metadata.name of a lab's cluster file. Raises LabError, BadName."""
    from moorings_labs.lab import read_lab

    return read_lab(lab).config.name


def resolve(name: str | None) -> str:
    """Return the name of the lab that a verb means. Raises UsageError where that is not clear, BadName."""
    from moorings_labs import layout
    from moorings_labs.lifecycle import name_validation

    if name is not None:
        return name if layout.load(name) is not None else name_validation.check_lab(name)
    labs = [state.name for state in layout.all_labs() if state.unnamed or state.name == DEFAULT]
    if len(labs) > 1:
        raise click.UsageError(f"several labs exist, {', '.join(labs)}: choose one with --name")
    return labs[0] if labs else DEFAULT


def cluster_file(lab: str) -> Path:
    """Return the cluster file that a lab was made from. Raises LabError, BadName."""
    from moorings_labs.lab import read_lab

    return read_lab(lab).layout.cluster_file


def server_data(lab: str) -> Path:
    """Return the data directory of a lab's first server. Raises LabError, BadName."""
    from moorings_labs.lab import need_server, read_lab

    found = read_lab(lab)
    found.distribution.require("backup")
    need_server(found)
    return found.layout.node_root(found.servers[0]) / "server"


def log_files(lab: str) -> list[tuple[str, Path]]:
    """Return the logs of a lab's components, each with the name of its node. Raises LabError, BadName."""
    from moorings_labs.lab import read_lab

    nodes = read_lab(lab).layout.root.glob("nodes/*")
    return [(node.name, log) for node in nodes for log in node.glob("logs/*.log")]


def kubeconfig(lab: str) -> Path:
    """Return the administrator's kubeconfig of a lab, for verbs of other packages. Raises LabError, BadName."""
    from moorings_labs.lab import NoSuchLab, need_server, read_lab

    try:
        found = read_lab(lab)
    except NoSuchLab as error:
        raise NoSuchLab(f"{error}. For a cluster that is not a lab, pass --kubeconfig, or run this as root on its server") from None
    need_server(found)
    return found.layout.kubeconfig


def require_command(lab: str, command: str) -> None:
    """Raise NeedsOwnCore if a lab's cluster lacks a command. A lab that is missing is left to the command."""
    from moorings_labs import layout
    from moorings_labs.upstream import release

    if (layout.root() / lab / release.FILE).exists():  # reading a lab would slow every command down
        from moorings_labs.lab import read_lab

        read_lab(lab).distribution.require(command)


def with_its_kubernetes(name: str, text: str) -> str:
    """Return a cluster file that names no Kubernetes with that of an existing lab, which `up --kubernetes` may have chosen."""
    from moorings_core.config import lab_kubernetes
    from moorings_core.config.yaml_reader import parse_document
    from moorings_labs import layout

    if layout.load(name) is None or lab_kubernetes.named_version(parse_document(text, "cluster.yaml")) is not None:
        return text
    own = lab_kubernetes.named_version(parse_document(layout.find(name).cluster_file.read_text(), "cluster.yaml"))
    return lab_kubernetes.with_version(text, own) if own else text


def default_parameters(lab: str, port: str, backend: str) -> dict[str, object]:
    """Return the parameters that a backend has in a lab unless they are given, for `moorings swap`. Raises LabError, BadName."""
    from moorings_core.swaps.choice import Choice, Section
    from moorings_labs.lab import read_lab
    from moorings_labs.lifecycle import rootless_limits
    from moorings_labs.networking.load_balancer_pool import with_pools

    section = Section(port)
    own = read_lab(lab)
    rootless_limits.require_backend("proxy" if port == "services" else port, backend)
    return dict(section.read(with_pools(section.write("", Choice(backend)), own.layout, own.config.lab)).parameters)


async def prepare_storage(lab: str, backend: str, parameters: Mapping[str, object], *, dry_run: bool) -> dict[str, object]:
    """Return the parameters of a storage backend in a lab, and start the Ceph that they name, for `moorings swap`. Raises MooringsError."""
    from moorings_core.ports.cluster import StorageConfig
    from moorings_labs.ceph import defaults
    from moorings_labs.lab import read_lab
    from moorings_labs.lifecycle import late_ceph, rootless_limits

    own = read_lab(lab)
    rootless_limits.require_backend("storage", backend)
    completed = defaults.parameters_in(own.layout, backend, parameters, own.config.storage)
    if not dry_run and backend in defaults.BACKENDS:
        await late_ceph.provide(own.state.name, [StorageConfig("", backend, parameters=completed)])
    return completed


def site(lab: str, text: str, source: str) -> Site:
    """Return a lab that is to follow a cluster file, for `moorings apply` and `diff`. Raises ConfigError, LabError, BadName."""
    from moorings_labs.lifecycle import lab_lifecycle, rootless_limits, whole_lab_site
    from moorings_labs.rootless import entry

    from . import like_options

    entry.join_existing()
    lab_lifecycle.check(text, source)
    text = rootless_limits.with_default_storage(with_its_kubernetes(lab, text))
    return whole_lab_site.site_of(lab, like_options.completed(lab, text), source)


def topologies() -> dict[str, Path]:
    """Return the bundled cluster files by name."""
    from moorings_labs.bundled import cluster_files

    return cluster_files.by_name()


def node_of(text: str, cluster: ChosenCluster) -> tuple[str, str]:
    """Return the lab and the node that [LAB/]NODE and the options choose. Raises UsageError, BadName."""
    from moorings_labs.lifecycle import name_validation

    lab, node = name_validation.split_node(text)
    return cluster.with_lab(lab).required_lab(), node


def find_target(text: str, cluster: ChosenCluster, *, is_of_cloud: bool = False) -> tuple[Lab, str, str]:
    """Return the lab, the target and the namespace that [LAB/]TARGET and the options choose. Raises UsageError, LabError, BadName."""
    from moorings_labs.faults import target_names
    from moorings_labs.lab import find_lab

    prefix, target = target_names.split_lab(text, is_of_cloud=is_of_cloud)
    cluster = cluster.with_lab(prefix)
    return find_lab(cluster.required_lab()), target, cluster.namespace

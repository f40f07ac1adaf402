"""The lab argument of commands: NAME, --name NAME or LAB/NODE; default: the lab that `up` created without a name.

Core's verbs reach labs through this module (`kubeconfig_choice.Labs`). Only click is imported here, as in `cli`.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.shell_completion import CompletionItem

from moorings_core.cli import cluster_options
from moorings_core.cli.cluster_options import one_of as one_of

if TYPE_CHECKING:
    from moorings_core.base.terminal.plan_review import Preview
    from moorings_core.clusters.apply.site import Site

Verb = Callable[..., Any]
DEFAULT = "moorings"


def names() -> list[str]:
    """Return the names of this machine's labs."""
    from moorings_labs import layout

    return [state.name for state in layout.all_labs()]


def complete_nodes(context: click.Context, parameter: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Complete the names of a lab's nodes."""
    from moorings_core.ports.errors import MooringsError
    from moorings_labs import layout

    try:
        state = layout.load(resolve(context.params.get("name")))
        return [CompletionItem(node) for node, _ in (state.nodes if state else ()) if node.startswith(incomplete)]
    except (MooringsError, OSError):
        return []


OPTION = cluster_options.LAB_OPTION
with_lab_options = cluster_options.with_lab_options
ARGUMENT = cluster_options.LAB_ARGUMENT
NODE = click.argument("node_name", metavar="[LAB/]NODE", shell_complete=complete_nodes)


def with_lab_argument(verb: Verb) -> Verb:
    """Give a verb its lab as `name`: from its last word or from --name, None without either.

    It is for the verbs that create or delete a lab or its context. `up` switches the current context, so that must not choose for them.
    """

    @functools.wraps(verb)
    def called(*words: Any, name: str | None, lab: str | None, **options: Any) -> Any:
        return verb(*words, name=one_of(lab, name), **options)

    return ARGUMENT(OPTION(called))


def with_lab(verb: Verb) -> Verb:
    """Give a verb the lab that [LAB], the options or the environment choose, as `name`; None means the default lab."""
    return ARGUMENT(with_lab_options(verb))


def announce_lab(name: str, *, dry_run: bool = False, output: str = "text") -> Preview:
    """Print the lab that a verb changes, or leave that to the plan of a dry run. A missing lab gets only the verb's error."""
    from moorings_core.base.terminal.plan_review import Preview, announce
    from moorings_labs import layout

    return announce(f"lab {name}", dry_run=dry_run, output=output) if layout.load(name) else Preview(f"lab {name}", output=output)


def lab_of(kubeconfig: Path) -> str | None:
    """Return the lab that a kubeconfig's current context leads to, as far as this user can read both."""
    from moorings_labs.access import lab_identity

    return lab_identity.lab_of(kubeconfig)


def has_lab_for(declared: str) -> bool:
    """Whether the lab of a cluster file with this metadata.name exists."""
    name, _ = for_up(None, declared)
    return name in names()


def cluster_name(lab: str) -> str:
    """Return the metadata.name of a lab's cluster file. Raises LabError, BadName."""
    from moorings_labs.lab import read_lab

    return read_lab(resolve(lab)).config.name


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


def kubeconfig(lab: str | None) -> Path:
    """Return the administrator's kubeconfig of a lab, for verbs of other packages. Raises LabError, BadName."""
    from moorings_labs.lab import NoSuchLab, need_server, read_lab

    try:
        found = read_lab(resolve(lab))
    except NoSuchLab as error:
        raise NoSuchLab(f"{error}. For a cluster that is not a lab, pass --kubeconfig") from None
    need_server(found)
    return found.layout.kubeconfig


def require_command(lab: str | None, command: str) -> None:
    """Raise NeedsOwnCore if a lab's cluster lacks a command. A lab that is missing or unclear is left to the command."""
    from moorings_core.ports.errors import MooringsError
    from moorings_labs import layout
    from moorings_labs.upstream import release

    try:
        name = resolve(lab)
        if not (layout.root() / name / release.FILE).exists():  # reading a lab would slow every command down
            return
    except (MooringsError, OSError, click.UsageError):
        return
    from moorings_labs.lab import read_lab

    read_lab(name).distribution.require(command)


def with_its_kubernetes(name: str, text: str) -> str:
    """Return a cluster file that names no Kubernetes with that of an existing lab, which `up --kubernetes` may have chosen."""
    from moorings_core.config import lab_kubernetes
    from moorings_core.config.yaml_reader import parse_document
    from moorings_labs import layout

    if layout.load(name) is None or lab_kubernetes.named_version(parse_document(text, "cluster.yaml")) is not None:
        return text
    own = lab_kubernetes.named_version(parse_document(layout.find(name).cluster_file.read_text(), "cluster.yaml"))
    return lab_kubernetes.with_version(text, own) if own else text


def default_parameters(lab: str | None, port: str, backend: str) -> dict[str, object]:
    """Return the parameters that a backend has in a lab unless they are given, for `moorings swap`. Raises LabError, BadName."""
    from moorings_core.swaps.choice import Choice, Section
    from moorings_labs.lab import read_lab
    from moorings_labs.lifecycle import rootless_limits
    from moorings_labs.networking.load_balancer_pool import with_pools

    section = Section(port)
    own = read_lab(resolve(lab))
    rootless_limits.require_backend("proxy" if port == "services" else port, backend)
    return dict(section.read(with_pools(section.write("", Choice(backend)), own.layout, own.config.lab)).parameters)


async def prepare_storage(lab: str | None, backend: str, parameters: Mapping[str, object], *, dry_run: bool) -> dict[str, object]:
    """Return the parameters of a storage backend in a lab, and start the Ceph that they name, for `moorings swap`. Raises MooringsError."""
    from moorings_core.ports.cluster import StorageConfig
    from moorings_labs.ceph import defaults
    from moorings_labs.lab import read_lab
    from moorings_labs.lifecycle import late_ceph, rootless_limits

    own = read_lab(resolve(lab))
    rootless_limits.require_backend("storage", backend)
    completed = defaults.parameters_in(own.layout, backend, parameters, own.config.storage)
    if not dry_run and backend in defaults.BACKENDS:
        await late_ceph.provide(own.state.name, [StorageConfig("", backend, parameters=completed)])
    return completed


def site(lab: str | None, text: str, source: str) -> Site:
    """Return the lab that a cluster file is meant for, for `moorings apply` and `diff`. Raises ConfigError, LabError, BadName."""
    from moorings_labs.lifecycle import lab_lifecycle, rootless_limits, whole_lab_site
    from moorings_labs.rootless import entry

    from . import like_options

    entry.join_existing()
    name, _ = for_up(lab, lab_lifecycle.check(text, source).name)
    text = rootless_limits.with_default_storage(with_its_kubernetes(name, text))
    return whole_lab_site.site_of(name, like_options.completed(name, text), source)


def topologies() -> dict[str, Path]:
    """Return the bundled cluster files by name."""
    from moorings_labs.bundled import cluster_files

    return cluster_files.by_name()


def node_of(text: str, name: str | None) -> tuple[str, str]:
    """Return the lab and the node that [LAB/]NODE and --name mean. Raises UsageError, BadName."""
    from moorings_labs.lifecycle import name_validation

    lab, node = name_validation.split_node(text)
    return resolve(one_of(lab, name)), node


def target_of(text: str, name: str | None) -> tuple[str, str]:
    """As `node_of`, for a text that may also name pods, a workload or a Service. Raises UsageError, BadName."""
    from moorings_labs.faults import target_names

    lab, target = target_names.split_lab(text)
    return resolve(one_of(lab, name)), target


def for_up(given: str | None, declared: str) -> tuple[str, bool]:
    """Return the name of the lab that `up` makes or finishes, and whether the command line gave no name.

    declared: the metadata.name of its cluster file. A lab "moorings" that was made from a file of that name is this lab: files did not
    name labs in the first release.
    """
    from moorings_labs import layout
    from moorings_labs.lab import read_lab
    from moorings_labs.lifecycle import name_validation

    if given is not None:
        return (given if layout.load(given) is not None else name_validation.check_lab(given)), False
    if layout.load(declared) is None and layout.load(DEFAULT) is not None and read_lab(DEFAULT).config.name == declared:
        return DEFAULT, True
    return declared, True

"""The options that choose a verb's cluster: [LAB], --name, --kubeconfig; default: the unnamed lab, or this server if there are no labs.

Only click is imported here, so that `--help` stays fast.
"""

from __future__ import annotations

import functools
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

import click
from click.core import ParameterSource

if TYPE_CHECKING:
    from moorings_core.client.http import HttpClient

T = TypeVar("T")
Verb = Callable[..., Any]


def _complete_lab(context: click.Context, parameter: click.Parameter, incomplete: str) -> list[str]:
    """Complete the names of labs, as far as this user may read them."""
    from moorings_core.config.kubeconfig_choice import lab_names
    from moorings_core.ports.errors import MooringsError

    try:
        return [name for name in lab_names() if name.startswith(incomplete)]
    except (MooringsError, OSError):
        return []


LAB_OPTION = click.option(
    "--name",
    envvar="MOORINGS_LAB_NAME",
    metavar="LAB",
    shell_complete=_complete_lab,
    help="the lab; default: the one created by `up` without a name",
)
LAB_ARGUMENT = click.argument("lab", required=False, metavar="[LAB]", shell_complete=_complete_lab)
KUBECONFIG = click.option(
    "--kubeconfig",
    "kubeconfig_file",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="the kubeconfig of a cluster that is not a lab; default on a server without labs: that server's kubeconfig",
)


class ChosenCluster(NamedTuple):
    """The lab and the kubeconfig that the command line names; both may be missing."""

    lab: str | None
    kubeconfig_file: Path | None

    def hosts_kubeconfig(self) -> Path | None:
        """Return the kubeconfig of a cluster on hosts, or None if a lab is meant."""
        from moorings_core.config.kubeconfig_choice import lab_names, server_kubeconfig

        if self.kubeconfig_file is not None or self.lab is not None:
            return self.kubeconfig_file
        kubeconfig = server_kubeconfig()
        return kubeconfig if kubeconfig and not lab_names() else None

    def kubeconfig(self) -> Path:
        """Return the kubeconfig: the one given, this server's, or a lab's. Raises MooringsError, UsageError."""
        from moorings_core.config.kubeconfig_choice import labs

        return self.hosts_kubeconfig() or labs(self.lab).kubeconfig(self.lab)

    def run(self, work: Callable[[HttpClient], Awaitable[T]]) -> T:
        """Return what `work` returns, given a client of the cluster."""
        import asyncio

        from moorings_core.operations.admin_client import connected

        return asyncio.run(connected(self.kubeconfig(), work))


def with_cluster(verb: Verb) -> Verb:
    """Add [LAB], --name and --kubeconfig to a verb, which receives them as `cluster: ChosenCluster`."""
    return LAB_ARGUMENT(with_cluster_options(verb))


def with_cluster_options(verb: Verb) -> Verb:
    """As `with_cluster`, for a verb whose arguments leave no room for [LAB]."""

    @functools.wraps(verb)
    def called(*words: Any, name: str | None, kubeconfig_file: Path | None, lab: str | None = None, **options: Any) -> Any:
        return verb(*words, cluster=ChosenCluster(one_of(lab, name), kubeconfig_file), **options)

    return LAB_OPTION(KUBECONFIG(called))


def one_of(word: str | None, option: str | None) -> str | None:
    """Return the lab that a word or --name names; a word goes before the environment. Raises UsageError where they differ."""
    if word is None:
        return option
    given = click.get_current_context().get_parameter_source("name") is ParameterSource.COMMANDLINE
    if given and option != word:
        raise click.UsageError(f"two labs are named, {word!r} and {option!r}: leave one out")
    return word

"""The options that choose a command's cluster: [LAB], --name, --kubeconfig and --context. `cluster_choice` has the rule.

Only click is imported here, so that `--help` stays fast.
"""

from __future__ import annotations

import functools
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from .cluster_choice import ChosenCluster as ChosenCluster
from .cluster_choice import Default as Default
from .options import EXISTING_FILE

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
KUBECONFIG_HELP = "the cluster's kubeconfig; default: $KUBECONFIG"
KUBECONFIG = click.option("--kubeconfig", "kubeconfig_file", type=EXISTING_FILE, help=KUBECONFIG_HELP)
USER_KUBECONFIG = click.option("--kubeconfig", type=EXISTING_FILE, help=f"{KUBECONFIG_HELP} or ~/.kube/config")
CONTEXT = click.option("--context", "context_name", metavar="NAME", allow_from_autoenv=False, help="the context of the kubeconfig")


def choosing_cluster(default: Default, kubeconfig: Verb = USER_KUBECONFIG, name: Verb = LAB_OPTION) -> Callable[[Verb], Verb]:
    """Return a decorator that adds --name, --kubeconfig and --context. The command receives them, and any [LAB], as `cluster`.

    A command passes options of its own where their types, defaults or variables are released.
    """

    def decorate(verb: Verb) -> Verb:
        @functools.wraps(verb)
        def called(*words: Any, **options: Any) -> Any:
            cluster = take_cluster(options, default)
            return verb(*words, cluster=cluster, **options)

        decorated: Verb = name(kubeconfig(CONTEXT(called)))
        return decorated

    return decorate


with_cluster_options = choosing_cluster(Default.LAB, KUBECONFIG)
"""For a command whose arguments leave no room for [LAB]"""


def with_cluster(verb: Verb) -> Verb:
    """Add [LAB], --name, --kubeconfig and --context to a command, which receives them as `cluster: ChosenCluster`."""
    return LAB_ARGUMENT(with_cluster_options(verb))


def with_lab_options(verb: Verb) -> Verb:
    """Add the cluster options to a command that only works on labs. It receives `name`, which is None for the default lab."""

    @functools.wraps(verb)
    def called(*words: Any, cluster: ChosenCluster, **options: Any) -> Any:
        target = cluster.named_target
        if target and not target.is_lab and cluster.has_flags:
            raise click.UsageError("this command needs a lab, and the kubeconfig's context leads to none: `moorings list` shows the labs")
        if target and not target.is_lab:
            cluster.warn_of_ignored_variable("does not lead to a lab")
        return verb(*words, name=target.lab if target else None, **options)

    return with_cluster_options(called)


def take_cluster(options: dict[str, Any], default: Default) -> ChosenCluster:
    """Remove the options that choose the cluster from a command's options, and return their choice. Raises UsageError."""
    lab = one_of(options.pop("lab", None), _take_flag(options, "name", "MOORINGS_LAB_NAME"))
    kubeconfig = _take_flag(options, "kubeconfig_file" if "kubeconfig_file" in options else "kubeconfig", "KUBECONFIG")
    context = options.pop("context_name", None)
    if context == "":
        raise click.UsageError("--context is empty: `kubectl config get-contexts` lists the contexts")
    if context and lab is not None:
        raise click.UsageError(f"both the lab {lab!r} and the context {context!r} are named: leave one out")
    files = os.environ.get("KUBECONFIG")
    return ChosenCluster(
        lab,
        kubeconfig.expanduser() if kubeconfig else None,
        context,
        environment_lab=os.environ.get("MOORINGS_LAB_NAME") or None,
        environment_kubeconfig=Path(files).expanduser() if files else None,
        default=default,
    )


def _take_flag(options: dict[str, Any], name: str, variable: str) -> Any:
    """Return None for a default, and for a value that click took from the shared variable: both rank below --context."""
    value = options.pop(name, None)
    source = click.get_current_context().get_parameter_source(name)
    is_shared = source is ParameterSource.ENVIRONMENT and Path(value) == Path(os.environ.get(variable, ""))
    return None if is_shared or source is ParameterSource.DEFAULT else value


def one_of(word: str | None, option: str | None) -> str | None:
    """Return the lab that a word or a flag names; a word goes before the environment. Raises UsageError where they differ."""
    if word is None:
        return option
    sources = map(click.get_current_context().get_parameter_source, ("name", "kubeconfig_file", "context_name"))
    if ParameterSource.COMMANDLINE in sources and option not in (None, word):
        raise click.UsageError(f"two labs are named, {word!r} and {option!r}: leave one out")
    return word

"""The options that choose a command's cluster and namespace. `cluster_choice` has the rule.

Only click is imported here, so that `--help` stays fast.
"""

from __future__ import annotations

import functools
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import click

from .cluster_choice import ChosenCluster as ChosenCluster
from .cluster_choice import rereadable
from .cluster_choice import user_kubeconfig as user_kubeconfig
from .options import EXISTING_FILE

Verb = Callable[..., Any]


def complete_lab(context: click.Context, parameter: click.Parameter, incomplete: str) -> list[str]:
    """Complete the names of labs, as far as this user may read them."""
    from moorings_core.config.kubeconfig_choice import lab_names
    from moorings_core.ports.errors import MooringsError

    try:
        return [name for name in lab_names() if name.startswith(incomplete)]
    except (MooringsError, OSError):
        return []


# click would also read each option from a variable such as MOORINGS_CHECK_NAME, and so give it the rank of a flag.
_flag = functools.partial(click.option, allow_from_autoenv=False)
LAB_ARGUMENT = click.argument("lab", required=False, metavar="[LAB]", shell_complete=complete_lab)
_NAME = _flag("--name", metavar="LAB", shell_complete=complete_lab, help="the lab; default: $MOORINGS_LAB_NAME, or the current context")
_KUBECONFIG = _flag("--kubeconfig", type=EXISTING_FILE, help="the cluster's kubeconfig; default: $KUBECONFIG or ~/.kube/config")
_CONTEXT = _flag("--context", metavar="NAME", help="the context of the kubeconfig; default: the current one")
ALL_NAMESPACES = _flag("-A", "--all-namespaces", "every_namespace", is_flag=True, help="select all namespaces instead of one")


def namespace_option(meaning: str) -> Callable[[Verb], Verb]:
    """Return the option -n. The command reads its value, or the default, as `cluster.namespace`."""
    return _flag("-n", "--namespace", "namespace_flag", metavar="NAME", help=f"{meaning}; default: the context's namespace")


def with_cluster_options(verb: Verb) -> Verb:
    """Add --name, --kubeconfig and --context to a command, which receives them as `cluster: ChosenCluster`, with any [LAB], -n and -A."""

    @functools.wraps(verb)
    def called(*words: Any, lab: str | None = None, **options: Any) -> Any:
        if options["context"] == "":
            raise click.UsageError("--context is empty: `kubectl config get-contexts` lists the contexts")
        kubeconfig = options.pop("kubeconfig")
        cluster = ChosenCluster(
            lab=options.pop("name"),
            kubeconfig_file=rereadable(kubeconfig) if kubeconfig else None,
            context=options.pop("context"),
            namespace_flag=options.pop("namespace_flag", None),
            all_namespaces=options.pop("every_namespace", False),
            must_announce=not options.get("dry_run"),  # the heading of its plan names the cluster
        )
        return verb(*words, cluster=cluster.with_lab(lab), **options)

    return _NAME(_KUBECONFIG(_CONTEXT(called)))


def with_cluster(verb: Verb) -> Verb:
    """Add the options of `with_cluster_options`, and [LAB] as the command's last argument."""
    return LAB_ARGUMENT(with_cluster_options(verb))


def unannounced(verb: Verb) -> Verb:
    """Keep the cluster's name off standard error, for a command that only lists things or has a plan. Put it below `with_cluster`."""

    @functools.wraps(verb)
    def called(*words: Any, cluster: ChosenCluster, **options: Any) -> Any:
        return verb(*words, cluster=replace(cluster, must_announce=False), **options)

    return called

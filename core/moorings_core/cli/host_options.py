"""Options that the verbs for hosts share. Their defaults follow this host's installation."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import click
from click.core import ParameterSource

from moorings_core.config import installation

from .cluster_choice import ChosenCluster
from .options import EXISTING_FILE


def is_given(name: str) -> bool:
    """Whether the user has set a parameter of the running verb."""
    return click.get_current_context().get_parameter_source(name) is not ParameterSource.DEFAULT


def unless_given(installed: Callable[[], Path]) -> Callable[[click.Context, click.Parameter, Path], Path]:
    """Return an option's callback that replaces its default with the installed path."""
    return lambda _context, parameter, value: value if is_given(parameter.name or "") else installed()


def lab_data(cluster: ChosenCluster) -> Path | None:
    """Return the data directory of a chosen lab's server; None for another cluster, or with --data. Raises MooringsError."""
    from moorings_core.config.kubeconfig_choice import labs

    lab = None if is_given("data") else cluster.lab_name()
    return labs(lab).server_data(lab) if lab else None


DATA = click.option(
    "--data",
    type=click.Path(file_okay=False, path_type=Path),
    default=installation.SERVER_DATA,
    callback=unless_given(installation.server_data),
    help=f"the server's data directory; default: the installed server's directory, or {installation.SERVER_DATA}",
)
CONFIG = click.option(
    "--config",
    "config_file",
    type=EXISTING_FILE,
    help="the server's cluster file; default: the installed server's file",
)

"""`moorings_labs.commands`: the verbs of labs, and options for verbs of other packages."""

from pathlib import Path
from typing import TypeVar

import click

from moorings_core.cli.node import node
from moorings_core.cli.options import OUTPUT, WAIT
from moorings_labs._released.swap_commands import swap, swap_network_command, swap_proxy_command, swap_store_command
from moorings_labs.cli.doctor import doctor_command
from moorings_labs.cli.down import down
from moorings_labs.cli.exec import exec_
from moorings_labs.cli.kubeconfig import kubeconfig
from moorings_labs.cli.lab_argument import DEFAULT
from moorings_labs.cli.load import load
from moorings_labs.cli.logs import logs
from moorings_labs.cli.node import poweroff, start
from moorings_labs.cli.status import status
from moorings_labs.cli.up import up
from moorings_labs.cli.verify import verify

__all__ = [
    "DEFAULT",
    "NAME",
    "OUTPUT",
    "PATH",
    "WAIT",
    "T",
    "doctor_command",
    "down",
    "exec_",
    "kubeconfig",
    "load",
    "logs",
    "node",
    "poweroff",
    "start",
    "status",
    "swap",
    "swap_network_command",
    "swap_proxy_command",
    "swap_store_command",
    "up",
    "verify",
]

T = TypeVar("T")
NAME = click.option("--name", default=DEFAULT, show_default=True, envvar="MOORINGS_LAB_NAME", help="the lab")
PATH = click.Path(exists=True, dir_okay=False, path_type=Path)

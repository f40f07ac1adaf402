"""The rule that chooses a command's cluster: flags, --context, the environment, then a default. See docs/reference/commands.md.

Imports are late, so that `--help` stays fast.
"""

from __future__ import annotations

import json
import os
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from enum import Enum, auto
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, TypeVar

import click

if TYPE_CHECKING:
    from moorings_core.base.terminal.plan_review import Preview
    from moorings_core.client.http import HttpClient

T = TypeVar("T")


class Default(Enum):
    """What a command tries first if nothing chooses a cluster. Released scripts depend on these differences."""

    LAB = auto()
    SERVER = auto()
    USER_KUBECONFIG = auto()


class Target(NamedTuple):
    """A lab, a kubeconfig, or a lab with the user's own credentials for it. With neither, it is the default lab."""

    lab: str | None = None
    kubeconfig: Path | None = None

    @property
    def is_lab(self) -> bool:
        """Whether the cluster is a lab of this machine."""
        return self.lab is not None or self.kubeconfig is None


@dataclass(frozen=True)
class ChosenCluster:
    """What the command line and the environment say about the cluster; all of it may be missing."""

    lab: str | None
    kubeconfig_file: Path | None
    context: str | None = None
    environment_lab: str | None = None
    environment_kubeconfig: Path | None = None
    default: Default = Default.LAB

    @property
    def has_flags(self) -> bool:
        """Whether the command line chooses the cluster."""
        return (self.lab, self.kubeconfig_file, self.context) != (None, None, None)

    @cached_property
    def named_target(self) -> Target | None:
        """The cluster of the flags or the environment. Raises KubeconfigError for an unknown context."""
        if self.kubeconfig_file is not None:
            return _target_of(self.kubeconfig_file, self.context)
        if self.lab is not None:
            return Target(self.lab)
        if self.context is not None:
            return _target_of(self.user_kubeconfig(), self.context)
        if self.environment_lab is not None:
            return Target(self.environment_lab)
        if self.environment_kubeconfig is not None and (self.default is Default.USER_KUBECONFIG or _chooses(self.environment_kubeconfig)):
            return _target_of(self.environment_kubeconfig)
        return None

    @cached_property
    def target(self) -> Target:
        """The cluster. Raises MooringsError."""
        from moorings_core.config.kubeconfig_choice import labs

        target = self.named_target or self._default_target()
        if target.is_lab and (context := click.get_current_context(silent=True)):
            labs(target.lab).require_command(target.lab, context.command_path.removeprefix(context.find_root().command_path).strip())
        return target

    def _default_target(self) -> Target:
        from moorings_core.config import installation
        from moorings_core.config.kubeconfig_choice import lab_names, server_kubeconfig

        if self.default is Default.LAB:
            server = server_kubeconfig()
            return Target(kubeconfig=server) if server and not lab_names() else Target()
        first = installation.admin_kubeconfig() if self.default is Default.SERVER else self.user_kubeconfig()
        if _chooses(first):
            return _target_of(first)
        if server := server_kubeconfig():
            return Target(kubeconfig=server)
        return Target() if lab_names() else Target(kubeconfig=first)

    def user_kubeconfig(self) -> Path:
        """Return the file, or the list of files, that kubectl would read."""
        return self.environment_kubeconfig or Path("~/.kube/config").expanduser()

    def kubeconfig(self) -> Path:
        """Return the cluster's kubeconfig, which may be a list of files. Raises MooringsError, UsageError."""
        from moorings_core.config.kubeconfig_choice import labs

        return self.target.kubeconfig or labs(self.target.lab).kubeconfig(self.target.lab)

    def lab_name(self) -> str | None:
        """Return the name of the cluster if it is a lab. Raises MooringsError, UsageError."""
        from moorings_core.config.kubeconfig_choice import labs

        return labs(self.target.lab).resolve(self.target.lab) if self.target.is_lab else None

    def announce(self, *, dry_run: bool = False, output: str = "text") -> Preview:
        """Print the target of a change, or leave that to the plan of a dry run. Raises MooringsError, UsageError."""
        from moorings_core.base.terminal.plan_review import announce
        from moorings_core.client.admin_client import require_kubeconfig
        from moorings_core.client.kubeconfig import load

        if self.environment_kubeconfig and not self.named_target:
            self.warn_of_ignored_variable("is missing or has no current context")
        kubeconfig = self.kubeconfig()
        require_kubeconfig(kubeconfig)
        lab = self.lab_name()
        return announce(f"lab {lab}" if lab else "cluster", load(kubeconfig).server, dry_run=dry_run, output=output)

    def warn_of_ignored_variable(self, reason: str) -> None:
        """This is no error, because released commands work whatever KUBECONFIG says."""
        click.echo(f"warning: KUBECONFIG is ignored, because {self.environment_kubeconfig} {reason}", err=True)

    def run(self, work: Callable[[HttpClient], Awaitable[T]]) -> T:
        """Return what `work` returns, given a client of the cluster."""
        from moorings_core.client.admin_client import with_client

        return with_client(self.kubeconfig(), work)


def _chooses(kubeconfig: Path) -> bool:
    """A file that can't be read counts as a choice: its error is better than a change to another cluster."""
    from moorings_core.client.kubeconfig import KubeconfigError, has_current_context

    try:
        return has_current_context(kubeconfig)
    except KubeconfigError:
        return True


def _target_of(kubeconfig: Path, context: str | None = None) -> Target:
    from moorings_core.client.kubeconfig import load
    from moorings_core.config.kubeconfig_choice import lab_of
    from moorings_core.kernel.anonymous_files import anonymous_file

    if context is not None:
        load(kubeconfig, context)  # so that an error names only the user's files
        # In a list of kubeconfigs, the first current context wins.
        selection = anonymous_file("context", json.dumps({"current-context": context}).encode())
        first = click.get_current_context().with_resource(selection)
        kubeconfig = Path(f"{first}{os.pathsep}{kubeconfig}")
    return Target(lab_of(kubeconfig), kubeconfig)

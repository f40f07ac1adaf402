"""The rule that chooses a command's cluster and namespace: flags, the environment, the current context. See docs/reference/commands.md.

Imports are late, so that `--help` stays fast.
"""

from __future__ import annotations

import json
import os
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, TypeVar

import click

if TYPE_CHECKING:
    from moorings_core.base.terminal.plan_review import Preview
    from moorings_core.client.http import HttpClient

T = TypeVar("T")
LAB_VARIABLE = "MOORINGS_LAB_NAME"
HOW_TO_CHOOSE = "Choose a lab with --name, or any cluster with --kubeconfig or --context"


class Target(NamedTuple):
    """A cluster: a lab, a kubeconfig, or a lab with the user's own kubeconfig for it. The source says what chose it, for messages."""

    source: str
    lab: str | None = None
    kubeconfig: Path | None = None
    namespace: str = "default"


@dataclass
class ChosenCluster:
    """The flags that choose a command's cluster and namespace. The environment is read only if they leave the choice open.

    The first use of the cluster prints its name on standard error. Methods raise MooringsError or UsageError if the choice is unusable.
    """

    lab: str | None = None
    kubeconfig_file: Path | None = None
    context: str | None = None
    namespace_flag: str | None = None
    all_namespaces: bool = False
    must_announce: bool = True

    @property
    def has_flags(self) -> bool:
        """Whether the command line chooses the cluster."""
        return (self.lab, self.kubeconfig_file, self.context) != (None, None, None)

    @property
    def is_explicit(self) -> bool:
        """Whether a flag or MOORINGS_LAB_NAME chooses the cluster, so that the current context has no part in it."""
        return self.has_flags or bool(os.environ.get(LAB_VARIABLE))

    @cached_property
    def named_target(self) -> Target | None:
        """The cluster of the flags, the environment or the current context, or None if nothing chooses one."""
        from moorings_core.client.kubeconfig import has_current_context

        if self.kubeconfig_file or self.context:
            target = _target_of("--context" if self.context else "--kubeconfig", self.kubeconfig_file or user_kubeconfig(), self.context)
            if self.lab not in (None, target.lab):
                raise click.UsageError(f"two clusters are named, the lab {self.lab!r} and that of {target.source}: leave one out")
            return target
        if self.lab is not None:
            return Target("the command line", self.lab)
        if lab := os.environ.get(LAB_VARIABLE):
            return Target(LAB_VARIABLE, lab)
        if os.environ.get("KUBECONFIG"):
            return _target_of("KUBECONFIG", user_kubeconfig())
        if has_current_context(user_kubeconfig()):
            return _target_of("the current context", user_kubeconfig())
        return None

    @cached_property
    def target(self) -> Target:
        """The cluster. A lab may not exist."""
        return self.named_target or _last_resort()

    @property
    def namespace(self) -> str:
        """The namespace of -n, or else of the chosen context."""
        if self.namespace_flag is not None:
            return self.namespace_flag
        return self.named_target.namespace if self.named_target else "default"

    @property
    def scope(self) -> str:
        """The namespace, or "" for all namespaces, which only -A selects."""
        if self.all_namespaces and self.namespace_flag is not None:
            raise click.UsageError("-A can't be combined with -n: leave one out")
        if self.namespace_flag == "":
            raise click.UsageError("-n is empty: name a namespace, or give -A for all of them")
        return "" if self.all_namespaces else self.namespace

    def with_lab(self, lab: str | None) -> ChosenCluster:
        """Return the choice with a lab that an argument names, as in LAB/NODE."""
        if lab is None:
            return self
        if self.lab not in (None, lab):
            raise click.UsageError(f"two labs are named, {lab!r} and {self.lab!r}: leave one out")
        return replace(self, lab=lab)

    def lab_name(self) -> str | None:
        """Return the name of the cluster if it is a lab, and check that the lab supports the running command."""
        from moorings_core.config.kubeconfig_choice import labs

        if self.target.lab is None:
            return None
        lab = labs(self.target.lab).resolve(self.target.lab)
        if context := click.get_current_context(silent=True):
            labs(lab).require_command(lab, context.command_path.removeprefix(context.find_root().command_path).strip())
        return lab

    def required_lab(self) -> str:
        """Return the name of the lab, for a command that works on no other cluster. A missing lab is left to the command."""
        from moorings_core.config.kubeconfig_choice import labs

        if self.target.lab is None:
            advice = "Choose one with --name: `moorings list` shows them, and root's labs need sudo"
            raise click.UsageError(f"this command needs a lab, but {self.target.source} leads to another cluster. {advice}")
        lab = labs(self.target.lab).resolve(self.target.lab)
        if labs(lab).exists(lab):
            self._announce()
        return lab

    def kubeconfig(self) -> Path:
        """Return the cluster's kubeconfig, which may be a list of files."""
        self._announce(self._server)
        return self._kubeconfig

    def run(self, work: Callable[[HttpClient], Awaitable[T]]) -> T:
        """Return what `work` returns, given a client of the cluster."""
        from moorings_core.client.admin_client import with_client

        return with_client(self.kubeconfig(), work)

    def preview(self, output: str = "text") -> Preview:
        """Return what prints the plan of a dry run, with the cluster in its heading."""
        from moorings_core.base.terminal.plan_review import Preview

        return Preview(self._title, self._server, output)

    @cached_property
    def _kubeconfig(self) -> Path:
        from moorings_core.config.kubeconfig_choice import labs

        lab = self.lab_name()
        if self.target.kubeconfig and (lab is None or self.kubeconfig_file):
            return self.target.kubeconfig
        assert lab is not None
        own = labs(lab).kubeconfig(lab)  # fails at once if the lab's server is off
        return self.target.kubeconfig or own

    @cached_property
    def _server(self) -> str:
        from moorings_core.client.kubeconfig import load

        return load(self._kubeconfig).server

    @property
    def _title(self) -> str:
        return f"lab {self.target.lab}" if self.target.lab else "cluster"

    def _announce(self, server: str = "") -> None:
        from moorings_core.base.terminal.plan_review import announce

        if self.must_announce:
            announce(self._title, server)
        self.must_announce = False


def user_kubeconfig() -> Path:
    """Return the file, or the list of files, that kubectl would read."""
    return Path(os.environ.get("KUBECONFIG") or "~/.kube/config").expanduser()


def rereadable(kubeconfig: Path) -> Path:
    """Replace a pipe, as in `--kubeconfig <(COMMAND)`, with a copy in memory: commands read their kubeconfig several times."""
    if not kubeconfig.is_fifo():
        return kubeconfig
    from moorings_core.kernel.anonymous_files import anonymous_file

    return Path(click.get_current_context().with_resource(anonymous_file("kubeconfig", kubeconfig.read_bytes())))


def _last_resort() -> Target:
    from moorings_core.config.kubeconfig_choice import lab_names, labs, server_kubeconfig

    server = server_kubeconfig()
    if server is None:
        return Target("the default lab", labs(None).resolve(None))
    if lab_names() and labs(None).exists(lab := labs(None).resolve(None)):
        raise click.UsageError(f"this host has both a server and a default lab: choose with --kubeconfig {server} or --name {lab}")
    return Target("this host's server", kubeconfig=server)


def _target_of(source: str, kubeconfig: Path, context: str | None = None) -> Target:
    from moorings_core.client.kubeconfig import KubeconfigError, load
    from moorings_core.config.kubeconfig_choice import lab_of
    from moorings_core.kernel.anonymous_files import anonymous_file

    kubeconfig = rereadable(kubeconfig)
    try:
        credentials = load(kubeconfig, context or "")
    except KubeconfigError as error:
        raise KubeconfigError(f"{source} is unusable: {error}. {HOW_TO_CHOOSE}") from None
    if context:
        # In a list of kubeconfigs, the first current context wins.
        selection = anonymous_file("context", json.dumps({"current-context": context}).encode())
        first = click.get_current_context().with_resource(selection)
        kubeconfig = Path(f"{first}{os.pathsep}{kubeconfig}")
    return Target(source, lab_of(kubeconfig), kubeconfig, credentials.namespace)

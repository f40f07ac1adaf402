"""The `moorings` command: one module per verb, imported only when used; labs add theirs by the entry-point group moorings.command.

The modules parse arguments and print results; the features' packages do the work. Most are named after their verb, such as `apply` and
`swap`. The exceptions are shared options (`options`, `option_types` and `*_options`), the choice of a cluster (`cluster_choice`,
`file_target`), shared arguments (`cluster_file_argument`, `node_name`) and the groups of `--help` (`overview`).
stdout is data, everything else goes to stderr. Exit codes: 0 done, 1 failed, 2 wrong usage or configuration, 3 timed out, 4 no such thing.
"""

from __future__ import annotations

import errno
import gc
import os
import sys
from collections.abc import Callable
from importlib import import_module

import click

from moorings_core.base import search_path
from moorings_core.base.entry_points import entry_points

BUILT_IN = {
    "server": ("moorings_core.cli.server", "Run the control plane on this machine."),
    "backup": ("moorings_core.cli.backup", "Back up a server's objects and keys to a file."),
    "restore": ("moorings_core.cli.restore", "Restore a server's data from a backup."),
    "agent": ("moorings_core.cli.agent", "Run a node on this machine."),
    "simulate-nodes": ("moorings_core.cli.simulate_nodes", "Simulate nodes against any API server."),
    "install": ("moorings_core.cli.install", "Install a server or a node agent on this host."),
    "uninstall": ("moorings_core.cli.uninstall", "Remove the server and the agent from this host."),
    "access": ("moorings_core.cli.access", "Give someone a kubeconfig with limited rights, and revoke it."),
    "token": ("moorings_core.cli.token", "Create, list and delete the tokens that nodes use to join."),
    "cluster": ("moorings_core.cli.cluster", "Create, upgrade or delete a cluster on hosts or in a cloud, or show its status."),
    "check": ("moorings_core.cli.check", "Test a cluster's network and storage with real pods."),
    "chart": ("moorings_core.cli.chart", "Run the controller and the hooks of the Helm chart."),
    "cis": ("moorings_core.cli.cis", "Check the security of a running cluster."),
    "what-if": ("moorings_core.cli.what_if", "Show where pods would go if workloads or nodes were added or removed."),
    "simulate": ("moorings_core.cli.simulate", "Replay a trace of jobs and machines in virtual time."),
    "ca": ("moorings_core.cli.ca", "Rotate the cluster's CA and the key that signs service account tokens."),
    "upgrade": ("moorings_core.cli.upgrade", "Show what an upgrade to this release would change, and what blocks it."),
    "rekey": ("moorings_core.cli.rekey", "Rotate the key that encrypts stored objects."),
    "credentials": ("moorings_core.cli.credentials", "Create the credentials for a node."),
}
GROUP = "moorings.command"
DAEMONS = ("server", "agent")
"""Their errors go to a log, where a traceback is useful"""
START_THRESHOLDS = dict.fromkeys((*DAEMONS, "what-if", "diff", "apply", "swap"), 50_000) | dict.fromkeys(("server", "up", "down"), 500_000)
"""Of the garbage collector, by verb, until a daemon sets its own: imports leave almost no garbage, and looking for it is slow"""
AS_ROOT = "even root is refused: a container has to be started with --privileged, and `moorings doctor` checks this machine"
HINTS = {
    errno.EACCES: "try sudo",
    errno.EPERM: "try sudo",
    errno.ENOSPC: "free some space, then run this again",
    errno.EDQUOT: "free some space, then run this again",
    errno.EROFS: "the file system is read-only",
    errno.EMFILE: "raise the limit on open files (ulimit -n)",
    errno.ECONNREFUSED: "is the server running? `moorings status`",
    errno.EHOSTUNREACH: "is the server running? `moorings status`",
}


class ExampleFormatter(click.HelpFormatter):
    """Keeps each example on one line, so that it can be pasted. click would break it inside flags and quotes."""

    def write_text(self, text: str) -> None:
        """Write paragraphs of help."""
        paragraphs = []
        for paragraph in text.split("\n\n"):
            prose, label, example = paragraph.partition("Example: ")
            paragraphs.append(prose)
            if example:
                paragraphs.append(f"\b\n{label}{' '.join(example.split())}")  # click does not wrap what follows a backspace
        super().write_text("\n\n".join(paragraphs))


click.Context.formatter_class = ExampleFormatter  # the commands of all packages use click's own context


class LazyGroup(click.Group):
    """Verbs are looked up by name; `--help` imports no more than their definitions."""

    def list_commands(self, context: click.Context) -> list[str]:
        """Return the verbs."""
        return sorted({*BUILT_IN, *entry_points(GROUP)})

    def get_command(self, context: click.Context, name: str) -> click.Command | None:
        """Import and return a verb."""
        if name in BUILT_IN:
            found: click.Command = import_module(BUILT_IN[name][0]).command
            return found
        entry = entry_points(GROUP).get(name)
        return entry.load() if entry else None

    def format_commands(self, context: click.Context, formatter: click.HelpFormatter) -> None:
        """List the verbs; server and agent, which are heavy, are not imported for that."""
        from . import overview

        added = {name: entry.load() for name, entry in entry_points(GROUP).items() if name not in BUILT_IN}
        summaries = {name: command.get_short_help_str(sys.maxsize) for name, command in added.items() if not command.hidden}
        summaries |= {name: summary for name, (_, summary) in BUILT_IN.items()}
        for title, names in overview.sections(summaries).items():
            with formatter.section(title):
                formatter.write_dl([(name, summaries[name]) for name in names])

    def resolve_command(self, context: click.Context, words: list[str]) -> tuple[str | None, click.Command | None, list[str]]:
        """Find the verb. click suggests only verbs that are already loaded, which none of these are."""
        try:
            return super().resolve_command(context, words)
        except click.UsageError:
            if words[0].startswith("-"):
                raise
            from . import overview

            raise click.UsageError(overview.unknown_command(words[0], self.list_commands(context)), context) from None


@click.group(cls=LazyGroup, context_settings={"help_option_names": ["-h", "--help"], "auto_envvar_prefix": "MOORINGS"})
@click.version_option(package_name="moorings")
def group() -> None:
    """Run Kubernetes-compatible clusters whose network, storage and cloud backends can be swapped.

    Start with `moorings demo`. `moorings COMMAND --help` shows a command's options and an example.
    """


def error_message(error: OSError) -> str:
    """Return an OSError as a message for the user: the file, the reason and a hint."""
    where = f"{error.filename}: " if error.filename else ""
    hint = AS_ROOT if isinstance(error, PermissionError) and os.geteuid() == 0 else HINTS.get(error.errno or 0, "")
    is_bare = not where and error.errno and error.strerror == os.strerror(error.errno)
    if is_bare and not isinstance(error, ConnectionError) and (function := _failed_function(error)):
        where = f"in {function}: "
        hint = hint or "`moorings doctor` checks this machine"
    following = f" ({hint})" if hint else ""
    return f"{where}{error.strerror or str(error) or 'timed out'}{following}"


def _failed_function(error: OSError) -> str:
    """Return the innermost function of moorings that an error has passed, for one that names no file."""
    from traceback import walk_tb

    names = [f"{frame.f_globals.get('__name__')}.{frame.f_code.co_qualname}" for frame, _ in walk_tb(error.__traceback__)]
    return next((name for name in reversed(names) if name.startswith("moorings_")), "")


def connection_advice(error: Exception) -> str:
    """Return what to check if a request did not get through to the API server, or "" for other errors."""
    import ssl

    from moorings_core.ports.errors import ServerTimeout, ServiceUnavailable, Unauthorized

    if isinstance(error, Unauthorized):
        return "the kubeconfig's credentials may have expired, or belong to another cluster"
    cause = error.__cause__ if isinstance(error, ServiceUnavailable | ServerTimeout) else None
    if isinstance(cause, ssl.SSLCertVerificationError):
        return "if the cluster was created again, use its new kubeconfig"
    if isinstance(cause, FileNotFoundError | PermissionError) and cause.filename:
        return "the kubeconfig names this file"
    if isinstance(cause, OSError):
        return "check that the API server is running, and that the kubeconfig has its address"
    return ""


def _missing_package(module: str) -> str:
    from moorings_core.base.extras import LAB_PACKAGES

    advice = "repeat the installation from your clone, wheel or git URL without --no-deps"
    if module in LAB_PACKAGES:
        advice = "hosts' bundles and the image leave out what only labs need, so install moorings from a clone, wheel or git URL"
    return f"this command needs the Python package {LAB_PACKAGES.get(module, module)}, which is not installed: {advice}"


def import_shutil_without_archives() -> None:
    """Keep the libraries for bzip2 and xz out of an agent's memory: shutil loads them for archives that no agent makes.

    They can still be imported afterwards. Source: Lib/shutil.py, which goes on without them; a None in sys.modules is an ImportError.
    """
    absent = [name for name in ("bz2", "lzma") if name not in sys.modules]
    sys.modules.update(dict.fromkeys(absent))  # type: ignore[arg-type]
    try:
        import_module("shutil")
    finally:
        for name in absent:
            del sys.modules[name]


def main() -> None:
    """Run the command line."""
    if sys.argv[1:] and sys.argv[1] in START_THRESHOLDS:
        gc.set_threshold(START_THRESHOLDS[sys.argv[1]])
    if sys.argv[1:2] == ["agent"]:
        import_shutil_without_archives()
    run_as_command(lambda: group(standalone_mode=False))


def run_as_command(work: Callable[[], object]) -> None:
    """Do the work of this process, and turn its errors into a message and an exit code."""
    from subprocess import TimeoutExpired

    from moorings_core.ports.errors import MooringsError, first_cause

    os.environ.update(search_path.for_root(os.environ))
    try:
        try:
            work()
        except BaseExceptionGroup as errors:  # what a verb's tasks raise together
            first = first_cause(errors)
            raise first from first.__cause__  # which decides the advice
    except click.exceptions.Exit as stop:
        sys.exit(stop.exit_code)
    except click.ClickException as error:
        error.show()
        sys.exit(2)
    except (click.Abort, KeyboardInterrupt):
        sys.exit(130)
    except BrokenPipeError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # else Python tries to write the rest as it ends
        sys.exit(1)
    except OSError as refused:
        is_clear = refused.errno in (errno.ENOSPC, errno.EDQUOT) or (isinstance(refused, PermissionError) and os.geteuid() != 0)
        if sys.argv[1:2] in ([daemon] for daemon in DAEMONS) and not is_clear:
            raise
        sys.stderr.write(f"moorings: {error_message(refused)}\n")
        sys.exit(3 if isinstance(refused, TimeoutError) else 1)
    except TimeoutExpired as late:
        if sys.argv[1:2] in ([daemon] for daemon in DAEMONS):
            raise
        program = late.cmd if isinstance(late.cmd, str) else " ".join(late.cmd)
        sys.stderr.write(f"moorings: timed out after {round(late.timeout, 1):g} s: {program}\n")
        sys.exit(3)
    except MooringsError as error:
        advice = connection_advice(error)
        sys.stderr.write(f"moorings: {error} ({advice})\n" if advice else f"moorings: {error}\n")
        sys.exit(error.exit_code)
    except ModuleNotFoundError as error:
        package = (error.name or "").partition(".")[0]
        if not package or package in sys.stdlib_module_names or package.startswith("moorings_"):
            raise
        sys.stderr.write(f"moorings: {_missing_package(package)}\n")
        sys.exit(1)

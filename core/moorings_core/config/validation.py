"""Validation of a cluster file before a cluster is created: all errors at once, each with its line.

An existing cluster keeps the file that it has: `load_text` accepts what an earlier release accepted, without these checks.
"""

import os
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from ipaddress import IPv4Network, IPv6Network
from pathlib import Path
from typing import NamedTuple

from moorings_core.base.suggestions import nearest
from moorings_core.base.text_files import pem
from moorings_core.base.values import names
from moorings_core.base.values.quantity import to_int
from moorings_core.ports import buckets
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.cluster import BackupsConfig, ClusterConfig
from moorings_core.ports.errors import MooringsError

from . import audit_policy, cidr_checks, machines_checks, parameters, shared_address, value_checks
from .backends import check, installed
from .cluster_file import parse
from .errors import QUOTES, ConfigError, combine_errors
from .parameters import Problem, importable_declaration
from .passwords import FIELD as PASSWORD
from .shape_checks import size_problem
from .yaml_reader import Cursor, labels, parse_document, suggest

DOMAIN = re.compile(r"[\w-]{1,63}(\.[\w-]{1,63})*\.?", re.ASCII)
SMALLEST_NODE = 32 << 20
"""Bytes of memory below which a node's own processes are killed"""


class Machine(NamedTuple):
    """The machine that nodes are made on. directory: below which they keep their data; routes: what it reaches, by the link."""

    directory: Path
    routes: Mapping[str, Sequence[IPv4Network | IPv6Network]]
    most_nodes: int


class Valid(NamedTuple):
    """A configuration that can work, and what its user may want to know of it, a line each."""

    config: ClusterConfig
    warnings: Sequence[str]


class _Findings(NamedTuple):
    """misread: the errors of `value_checks`."""

    config: ClusterConfig
    errors: list[ConfigError]
    misread: list[ConfigError]
    warnings: list[ConfigError]


def validate(document: str, source: str, machine: Machine | None = None, *, is_on_server: bool = True, is_in_use: bool = False) -> Valid:
    """Return the configuration of a new cluster. machine: where its nodes are made here. Raises ConfigError with all errors.

    is_on_server: this machine has the files that the server reads.
    is_in_use: a cluster already runs with this file, so the errors of `value_checks` are only warnings.
    """
    config, errors, misread, warnings = _examine(document, source, machine, is_on_server=is_on_server)
    if errors or (misread and not is_in_use):
        raise combine_errors(_most_exact(errors, misread))
    return Valid(config, [str(warning) for warning in (*misread, *warnings)])


def added_errors(before: str, after: str, source: str = "cluster.yaml") -> list[ConfigError]:
    """Return the errors that a change adds to a cluster's file. Those that it has already must not stop a swap."""
    old = _findings_of(before, source)
    new = _findings_of(after, source)
    known = {_identity(error, old.config) for error in (*old.errors, *old.misread)}
    errors = [error for error in new.errors if _identity(error, new.config) not in known]
    misread = [error for error in new.misread if _identity(error, new.config) not in known]
    return _most_exact(errors, misread)


def _findings_of(document: str, source: str) -> _Findings:
    try:
        return _examine(document, source, None, is_on_server=True)
    except ConfigError as error:
        return _Findings(ClusterConfig(), list(error.all), [], [])


def _identity(error: ConfigError, config: ClusterConfig) -> tuple[str, str]:
    """A class is known by its name: its position changes when another one is removed."""
    entry = re.match(r"storage\[(\d+)\]", error.path)
    if entry is None or int(entry[1]) >= len(config.storage):
        return error.path, error.expected
    return f"storage[{config.storage[int(entry[1])].name}]{error.path[entry.end() :]}", error.expected


def _most_exact(errors: Sequence[ConfigError], misread: Sequence[ConfigError]) -> list[ConfigError]:
    """A parameter's check judges it as a whole, and its shape knows the line of the field inside."""
    explained = {parameter[1] for error in misread if (parameter := re.match(r"(.*?\.parameters\.[^.\[]+)[.\[]", error.path))}
    kept = [error for error in errors if error.path not in explained]
    reported = {error.path for error in kept}
    return kept + [error for error in misread if error.path not in reported]


def _examine(document: str, source: str, machine: Machine | None, *, is_on_server: bool) -> _Findings:
    cursor = parse_document(document, source)
    config, wrong = _parsed(cursor)
    found = cidr_checks.check(config, _node_count(config, cursor, machine), machine.routes if machine else {})
    given = [problem for use in parameters.uses(config) for problem in parameters.problems(use)]
    problems = [
        *_backends(config),
        *given,
        *parameters.ignored(config),
        *_nodes(config, cursor, machine),
        *machines_checks.problems(config),
        *shared_address.problems(config),
        *_dns(config),
        *_backups(config),
        *(server_files(config) if is_on_server else ()),
        *found.errors,
    ]
    warnings = [*found.warnings, *_swaps(config)]
    warnings += [problem for use in parameters.uses(config) for problem in parameters.incomplete(use)]
    misread = value_checks.errors(config, cursor)
    if machine:
        if (file := config.services.dns.resolv_conf) and not Path(file).is_file():
            warnings.append(Problem("services.dns.resolvConf", f"file {file} not found: nodes will have no upstream DNS servers"))
        for index, mount in enumerate(config.lab.mounts):
            if not os.path.exists(mount.host_path):
                problems.append(Problem(f"lab.mounts[{index}]", f"this machine has no {mount.host_path}: create it first"))
        paths = [problem.path for problem in problems] + [error.path for error in misread]
        problems += _unfit(config, machine, {path.partition(".parameters")[0] for path in paths})
    reported = [error.path for error in wrong]
    errors = [*wrong, *_located((each for each in problems if not any(_related(each.path, path) for path in reported)), cursor, source)]
    misread = [error for error in misread if not any(_related(error.path, path) for path in reported)]
    return _Findings(config, errors, misread, _located(warnings, cursor, source))


def _node_count(config: ClusterConfig, cursor: Cursor | None, machine: Machine | None) -> int:
    """Return how many nodes there are to be; on hosts that the file does not list they come later, and one is a cluster."""
    in_lab = machine is not None or (cursor is not None and "lab" in cursor.fields())
    return sum("node" in node.roles for node in config.lab.nodes) if in_lab else max(machines_checks.node_count(config.machines), 1)


def _parsed(cursor: Cursor | None) -> tuple[ClusterConfig, Sequence[ConfigError]]:
    """Return the configuration without the fields that can't be read, and an error for each of those. Raises ConfigError."""
    if cursor is None:
        return parse(cursor), ()
    wrong = list(_typographic(cursor))
    _remove(cursor, wrong)
    try:
        return parse(cursor), wrong
    except ConfigError as error:
        wrong += error.all
        _remove(cursor, error.all)
    try:
        return parse(cursor), wrong
    except ConfigError:
        raise combine_errors(wrong) from None


def _remove(cursor: Cursor, errors: Sequence[ConfigError]) -> None:
    for error in reversed(errors):  # the last of a list first: the places of the others stay
        cursor.remove(error.path)


def _typographic(cursor: Cursor) -> Iterator[ConfigError]:
    """Yield the values in quotes that word processors make: for YAML they are letters."""
    for leaf in cursor.leaves():
        value = str(leaf.node.value)
        if not leaf.is_quoted() and value and value[0] in QUOTES:
            if leaf.path.endswith(f".{PASSWORD}"):
                value = f"{value[0]}..."
            yield leaf.fail(f'{value} is in typographic quotes: write "{value.strip(QUOTES)}"')


def _related(one: str, other: str) -> bool:
    """Whether a path is that of the other, of a part of it, or of what it is a part of."""
    short, long = sorted((one, other), key=len)
    return long == short or long.startswith((f"{short}.", f"{short}["))


def _nodes(config: ClusterConfig, cursor: Cursor | None, machine: Machine | None) -> Iterator[Problem]:
    """Validate the nodes of a lab."""
    if machine and len(config.lab.nodes) > machine.most_nodes:
        yield Problem("lab.nodes", f"a lab has room for {machine.most_nodes} nodes, but the file has {len(config.lab.nodes)}")
    groups = cursor.fields()["lab"].fields().get("nodes") if cursor and "lab" in cursor.fields() else None
    for group in groups.items() if groups else ():
        fields = group.fields()
        if "memory" in fields:
            yield from _memory(fields["memory"])
        for key, value in labels(fields["labels"]).items() if "labels" in fields else ():
            yield from _label(fields["labels"].path, key, value)


def _memory(cursor: Cursor) -> Iterator[Problem]:
    given = to_int(str(cursor.value()))
    if 0 < given < SMALLEST_NODE and not size_problem(cursor):
        hint = f"; did you mean {given}Mi?" if given << 20 >= SMALLEST_NODE else ""
        yield Problem(cursor.path, f"a node needs at least {SMALLEST_NODE >> 20}Mi, got {given} bytes{hint}")


def _label(path: str, key: str, value: str) -> Iterator[Problem]:
    if wrong := names.label_key(key) or names.label_value(value):
        yield Problem(f"{path}.{key}", f"{key}={value} is not a valid label: {wrong}")


def _dns(config: ClusterConfig) -> Iterator[Problem]:
    if not DOMAIN.fullmatch(config.services.dns.domain):
        yield Problem("services.dns.domain", f"expected a domain such as cluster.local, got {config.services.dns.domain!r}")


def _backups(config: ClusterConfig) -> Iterator[Problem]:
    backups = config.server.backups
    if not backups.to and backups != BackupsConfig() and not _may_get_bucket(config):
        yield Problem("server.backups", "expected a field `to`: without it no backups are created")
    if backups.scheme and backups.scheme not in (known := sorted(installed("backup"))):
        yield Problem(
            "server.backups.to", f"no backups to {backups.scheme}://; use a directory, or one of these schemes: {', '.join(known)}"
        )
    if backups.to and config.server.store.backend == "memory":
        yield Problem("server.backups", "the store `memory` can't be backed up: choose `sqlite` or `etcd`")


def _may_get_bucket(config: ClusterConfig) -> bool:
    if not config.machines.pools or config.machines.parameters.get(buckets.PARAMETER) is False:
        return False
    declaration = importable_declaration("provisioner", config.cloud.backend)
    return declaration is not None and any(parameter.name == buckets.PARAMETER for parameter in declaration.parameters)


def server_files(config: ClusterConfig) -> Iterator[Problem]:
    """Yield the files that the server will not be able to read."""
    if path := config.server.audit.policy:
        try:
            audit_policy.load(Path(path))
        except (OSError, ValueError, MooringsError) as error:
            yield Problem("server.audit.policy", _reason(path, error))
    directory = Path(config.server.audit.directory)
    if directory.is_absolute() and (obstacle := next(filter(os.path.isfile, (directory, *directory.parents)), None)):
        yield Problem("server.audit.directory", f"{obstacle} is a file: expected a directory")
    if isinstance(named := config.server.scheduler, str) and named:
        from .scheduler_configuration import load

        try:
            load(named)
        except (ValueError, MooringsError) as error:
            yield Problem("server.scheduler", str(error))
    for issuer in config.server.oidc:
        try:
            _ = pem(Path(issuer.ca_file).read_bytes(), issuer.ca_file) if issuer.ca_file else b""
        except (OSError, ValueError, MooringsError) as error:
            yield Problem("server.oidc", f"the authority of {issuer.issuer}, {_reason(issuer.ca_file, error)}")


def _reason(path: str, error: Exception) -> str:
    return f"{path}: {error.strerror}" if isinstance(error, OSError) else str(error)


def _swaps(config: ClusterConfig) -> Iterator[Problem]:
    known = sorted(installed("network"))
    for i, name in enumerate(config.network.swap_to):
        if name in EXTERNAL_NAMES:
            yield Problem(f"network.swapTo[{i}]", f"leave out {name}: the list only sizes the MTU for moorings' own transports")
        elif name not in known:
            yield Problem(f"network.swapTo[{i}]", f"no network backend {name!r} is installed here; {suggest(name, known)}")


def _backends(config: ClusterConfig) -> Iterator[Problem]:
    """Yield the backends that no installed package has."""
    for use in parameters.uses(config):
        known = sorted(installed(use.port))
        if use.backend not in known:
            near = nearest(use.backend, known)
            hint = f"did you mean {near!r}? " if near else ""
            path = f"{use.path.rpartition('.')[0]}.backend"
            yield Problem(path, f"no {use.port} backend {use.backend!r}; {hint}installed: {', '.join(known) or 'none'}")


def _unfit(config: ClusterConfig, machine: Machine, wrong: Collection[str]) -> Iterator[Problem]:
    """Yield the backends whose own check fails on this machine. wrong: sections of the file that are to be changed anyway."""
    pools = {storage.backend: storage.parameters for storage in reversed(config.storage)}
    for use in parameters.uses(config):
        section, given = use.path.removesuffix(".parameters"), dict(use.parameters)
        if use.port == "storage":
            given = {**pools[use.backend], **given}
            given["root"] = str(machine.directory / str(given.get("root") or ""))
        if section in wrong or use.backend not in installed(use.port):
            continue
        if (use.port, use.backend) == ("runtime", "cri"):  # it has no check, and importing gRPC would be a tenth of `up`'s own time
            continue
        try:
            check(use.port, use.backend, given)
        except MooringsError as error:
            yield Problem(f"{section}.backend", str(error))


def _located(problems: Iterable[Problem], cursor: Cursor | None, source: str) -> list[ConfigError]:
    """Return the problems as errors with the line of the field, or of the nearest one above it that the file has."""
    return [ConfigError(source, cursor.at(each.path).node.start_mark.line + 1 if cursor else 1, each.path, each.text) for each in problems]

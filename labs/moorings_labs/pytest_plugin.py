"""This pytest plugin provides labs as fixtures, and is active as soon as moorings is installed.

    lab            a cluster for the whole session: that of the setting `lab_file`, else one server and three nodes
    namespace      a Kubernetes namespace of that lab for one test, deleted afterwards
    make_lab       a function that makes further labs from a cluster file, removed after the test, with a leak check
    lab_backends   the backends that the marker `lab_backends` has chosen for this run of the test, by port
    lab_kubernetes the version that the marker or the option of that name has chosen for it

`temporary_lab` makes a lab for a fixture of any scope, or for a program.

These labs are closed: they reach nothing beyond this machine unless their cluster file has `lab.egress: open`.
With pytest-xdist each worker has its own session, and so makes a lab of its own: `--lab-reuse` shares one.
A watchdog process takes labs down when pytest itself is killed.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from moorings_core.ports.errors import MooringsError

from .bundled import cluster_files
from .cluster import Cluster
from .host import kubectl_program
from .pytest_support import failure_hooks, fault_hooks, rights
from .temporary import MOORINGS as MOORINGS
from .temporary import UNDO_SECONDS as UNDO_SECONDS
from .temporary import UP_SECONDS as UP_SECONDS
from .temporary import Source, Watchdog, counter, file_of, make, new_name, remove, text_of

if TYPE_CHECKING:
    from .pytest_support.backend_marker import Selection

_KEPT_LABS = pytest.StashKey[list[str]]()
DEFAULT = """
cloud: {backend: metal}
storage:
- {name: local, backend: image, default: true, parameters: {fsType: xfs}}
- {name: subvolumes, backend: btrfs, parameters: {poolSize: 3Gi}}
- {name: everywhere, backend: hostpath, parameters: {shared: true, attach: true, root: ../../../shared}}
lab:
  profile: fast
  nodes:
  - {name: server, roles: [server]}
  - {count: 3, cpu: 2, memory: 1Gi}
"""


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the options of labs."""
    group = parser.getgroup("moorings")
    group.addoption("--lab-reuse", metavar="NAME", help="run on this existing lab and leave it running; xdist's workers share it")
    group.addoption("--lab-keep", action="store_true", help="do not delete the session's lab or the labs created by make_lab")
    group.addoption("--lab-pause", action="store_true", help="when a lab test fails, wait for Enter before anything is torn down")
    group.addoption("--lab-failures", metavar="DIR", help="where failed lab tests leave their folders; default: ROOTDIR/lab-failures")
    group.addoption("--lab-file", metavar="FILE", help="the cluster file of the session's lab")
    group.addoption(
        "--lab-kubernetes",
        metavar="VERSIONS",
        action="append",
        help="run lab tests on these versions of upstream's Kubernetes, such as 1.30,1.34,moorings; a marker lab_kubernetes overrides it",
    )
    parser.addini("lab_file", "the default of --lab-file, relative to this configuration file")


def pytest_configure(config: pytest.Config) -> None:
    """Register the markers, and the hooks for faults and failed tests."""
    if config.getoption("--lab-pause") and config.getoption("numprocesses", None):
        raise pytest.UsageError("--lab-pause needs the terminal, which xdist's workers lack: add -n 0")
    config.pluginmanager.register(failure_hooks)
    config.pluginmanager.register(fault_hooks)
    config.addinivalue_line("markers", "lab_backends(**ports): run a lab test once for each combination, as in network=['vxlan', 'routed']")
    config.addinivalue_line("markers", "lab_kubernetes(*versions): run a lab test once for each, as in ('1.30', '1.34', 'moorings')")
    config.addinivalue_line("markers", "lab_explore(file, check=, duration=, seed=): run `moorings explore` before the test's body")


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Repeat a test for each version of Kubernetes, and each combination of its markers `lab_backends`; the closest marker counts."""
    if metafunc.config.getoption("--lab-kubernetes") or metafunc.definition.get_closest_marker("lab_kubernetes"):
        from .pytest_support import kubernetes_marker

        kubernetes_marker.parametrize(metafunc)
    markers = list(metafunc.definition.iter_markers("lab_backends"))
    if not markers:
        return
    from .pytest_support import backend_marker

    ports = {port: values for marker in reversed(markers) for port, values in marker.kwargs.items()}
    try:
        if not {"lab", "make_lab"} & set(metafunc.fixturenames):
            raise backend_marker.BadMarker("it applies to the fixtures lab and make_lab, and the test uses neither")
        combinations = backend_marker.combinations([word for marker in markers for word in marker.args], ports)
    except MooringsError as error:
        raise pytest.fail.Exception(f"{metafunc.definition.nodeid}: marker lab_backends: {error}", pytrace=False) from None
    names = ["-".join(selection.choice.backend for selection in combination) for combination in combinations]
    metafunc.parametrize("lab_backends", combinations, ids=names, indirect=True)


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> None:
    """Run the search of a marker `lab_explore`. In a fixture, a finding would count as an error and not as a failure."""
    if marker := pyfuncitem.get_closest_marker("lab_explore"):
        rights.require()
        from .explore import marker as explore_marker

        config = pyfuncitem.config
        given = config.getoption("--lab-file")
        default_file = str(cluster_files.find(str(given)).absolute()) if given else _configured_file(config)
        explore_marker.run(pyfuncitem, marker, default_file)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """Name the labs that are left up."""
    for name in config.stash.get(_KEPT_LABS, []):
        terminalreporter.write_line(f"lab {name} is still up: `moorings down {name}` removes it")


def finish(name: str, watchdog: Watchdog) -> None:
    """Take a lab down; the watchdog stays until that is done, as this may be interrupted."""
    try:
        take_down(name)
    except pytest.fail.Exception:  # a leak, or pytest-timeout's alarm in the middle of `down`
        watchdog.act()
        raise
    watchdog.dismiss()


def take_down(name: str) -> None:
    """Take a lab down and fail the test where anything of it is left."""
    if left := remove(name):
        pytest.fail(f"lab {name} is down, but left these behind: {'; '.join(left)}")


@contextmanager
def temporary_lab(
    source: Source = "",
    request: pytest.FixtureRequest | None = None,
    *,
    like: str = "",
    empty: bool = False,
    name: str = "",
    flags: Sequence[str] = (),
) -> Iterator[Cluster]:
    """Create a lab for a `with` block. Afterwards, take it down, and fail the test if anything of it is left.

    Args:
        source: The cluster file, as text, a path, an example's name or a dict.
        request: The calling fixture's or test's request. With it, `--lab-keep` applies, and the test is skipped if labs can't run.
        like: "gce", "aws" or "metal", to get a `PlatformLab` as `moorings up --like` creates it.
        empty: With `like`, whether to create only the platform, without a cluster.
        name: The lab's name. By default, a new one is generated.
        flags: Additional flags for `moorings up`.

    Raises:
        CommandFailed: `moorings up` failed.
        MooringsError: The cluster file is missing or invalid, or labs can't run here.
    """
    if request:
        rights.require()
    else:
        from .rootless import entry

        entry.join()
    name = name or new_name()
    flags = [*(["--like", like] if like else []), *(["--empty"] if empty else []), *flags]
    if request:
        flags.insert(0, f"--failures={failure_hooks.folder_of(request.config)}")
        if version := _kubernetes(request):
            flags.append(f"--kubernetes={version}")
    with file_of(source) as file:
        watchdog = make(name, file, *flags)
        try:
            if request:
                request.config.stash.setdefault(failure_hooks.UP_TIMES, {})[name] = time.time()
            yield _handle(name, like)
        finally:
            _release(request, name, watchdog)


def _handle(name: str, like: str) -> Cluster:
    if not like:
        return Cluster(name)
    from .like.handle import PlatformLab

    return PlatformLab(name)


def _kubernetes(request: pytest.FixtureRequest) -> str:
    from .pytest_support import kubernetes_marker

    return str(kubernetes_marker.chosen(request) or "")


def _selections(request: pytest.FixtureRequest) -> tuple[Selection, ...]:
    """Read the test's parameter: an autouse fixture may call make_lab before `lab_backends` is set up."""
    call = getattr(request.node, "callspec", None)
    return tuple(call.params.get("lab_backends", ())) if call else ()


def _release(request: pytest.FixtureRequest | None, name: str, watchdog: Watchdog) -> None:
    if request and request.config.getoption("--lab-keep", False):  # a conftest may import make_lab without the plugin
        watchdog.dismiss()
        request.config.stash.setdefault(_KEPT_LABS, []).append(name)
    else:
        finish(name, watchdog)


def _configured_file(config: pytest.Config) -> str:
    name = str(config.getini("lab_file"))
    path = (config.inipath.parent if config.inipath else config.rootpath) / name
    if not name or (name in cluster_files.by_name() and not path.exists()):
        return name
    return str(path)


@pytest.fixture(scope="session")
def lab(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Provide one lab for the whole session. With pytest-xdist, each worker creates its own, unless `--lab-reuse` names one.

    Args:
        request: The fixture request, which pytest supplies.
        tmp_path_factory: The pytest fixture that provides a directory for the default cluster file.

    Raises:
        UsageError: `--lab-reuse` names a lab that does not exist.
    """
    from . import layout

    rights.require()
    if reuse := request.config.getoption("--lab-reuse"):
        if layout.load(str(reuse)) is None:
            raise pytest.UsageError(f"--lab-reuse {reuse}: there is no such lab; `moorings list` shows the existing labs")
        from .faults import injection
        from .lab import find_lab

        injection.sweep(find_lab(str(reuse)))  # the faults of a run that was killed a moment ago
        yield Cluster(str(reuse))
        return
    if "namespace" in request.fixturenames:  # a test that only gives the kubeconfig to its own client needs no kubectl
        kubectl_program.require()
    given = request.config.getoption("--lab-file") or _configured_file(request.config)
    file = cluster_files.find(str(given)) if given else tmp_path_factory.mktemp("lab") / "cluster.yaml"
    if not given:
        from .lifecycle.rootless_limits import with_default_storage

        file.write_text(with_default_storage(DEFAULT, replace=True))
    with temporary_lab(file, request, name=new_name(f"t{os.getpid()}")) as cluster:
        yield cluster


@pytest.fixture(autouse=True)
def lab_backends(request: pytest.FixtureRequest) -> Iterator[dict[str, str]]:
    """Provide the backends that the marker `lab_backends` chose, by port. `lab` is swapped to them, and `make_lab` uses them."""
    selections = _selections(request)
    with ExitStack() as stack:
        if selections and "lab" in request.fixturenames:
            from .pytest_support import backend_marker

            if request.config.getoption("--lab-reuse") and hasattr(request.config, "workerinput"):
                pytest.fail("lab_backends would swap a lab that other workers are using: drop --lab-reuse or -n", pytrace=False)
            try:
                stack.enter_context(backend_marker.swapped(request.getfixturevalue("lab"), selections))
            except MooringsError as error:
                raise pytest.fail.Exception(f"marker lab_backends: {error}", pytrace=False) from None
        yield {selection.port: selection.choice.backend for selection in selections}


@pytest.fixture
def lab_kubernetes(request: pytest.FixtureRequest) -> str:
    """Provide the version that the marker or the option `lab_kubernetes` chose, such as "1.34" or "moorings"; "" without either."""
    return _kubernetes(request)


@pytest.fixture
def namespace(lab: Cluster) -> Iterator[str]:
    """Provide the name of a new Kubernetes namespace in the session's lab, which is deleted after the test."""
    name = f"n{os.getpid()}-{next(counter)}"
    lab.create_namespace(name)
    yield name
    lab.delete("namespace", name, timeout=60)


@pytest.fixture
def make_lab(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Callable[..., Cluster]]:
    """Provide a function that creates labs, which are removed after the test.

    The function takes `source`, `like` and `empty` as `temporary_lab` does, and returns a `Cluster`, or with `like` a `PlatformLab`.

    Args:
        tmp_path: The pytest fixture whose directory holds the labs' cluster files.
        request: The fixture request, which pytest supplies.
    """

    def build(source: Source = "", *, text: str = "", like: str = "", empty: bool = False) -> Cluster:
        name = new_name()
        file = tmp_path / f"{name}.yaml"
        text = text or text_of(source)
        if selections := _selections(request):
            from .pytest_support import backend_marker

            text = backend_marker.with_backends(text, selections)
        file.write_text(text, encoding="utf-8")
        cluster = made.enter_context(temporary_lab(file, request, like=like, empty=empty, name=name))
        request.node.stash.setdefault(failure_hooks.MADE_LABS, []).append(name)
        return cluster

    rights.require()
    with ExitStack() as made:
        yield build

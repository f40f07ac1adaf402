"""The gate reports each kind of break: a copy of the source tree, without history, is broken in many ways at once."""

import shutil
from dataclasses import replace

import pytest

from tests.interface import comparison, manual, snapshot, upgrade_steps
from tests.interface.releases import LAST

BUILDERS = "testing/moorings_testing/builders.py"
CLUSTER = "labs/moorings_labs/cluster.py"
PLUGIN = "labs/moorings_labs/pytest_plugin.py"
CLI = "labs/moorings_labs/cli"
FILE = "core/moorings_core/config/cluster_file.py"
SERVER = "FIELDS.schema['properties']['server']"
FLAG = "next(p for p in {}.params if p.name == '{}')".format

# The expected report, a file, and the code that is appended to it.
APPENDED = [
    ("trace_generator:: can't be imported", "core/moorings_core/capacity/trace_generator.py", "from moorings_core import absent"),
    ("traffic:Traffic: can't be imported", "labs/moorings_labs/instruments/loads/traffic.py", "del Traffic"),
    ("moorings_cni.backend:Backend.transport: removed", "cni/moorings_cni/backend.py", "del Backend.transport"),
    ("moorings_testing.builders:pod: parameter was removed: name", BUILDERS, "def pod(): ..."),
    ("moorings_testing.builders:node: kind was 'function', is 'value'", BUILDERS, "node = 1"),
    ("Cluster.pod_ip: removed", CLUSTER, "del Cluster.pod_ip"),
    ("Cluster.apply: positional parameter was moved: text", CLUSTER, "Cluster.apply = lambda self, namespace, text: 0"),
    ("Cluster.wait_for: parameter is now required: timeout", CLUSTER, "Cluster.wait_for.__defaults__ = ()"),
    ("Cluster.node: parameter default was changed: check", CLUSTER, "Cluster.node.__wrapped__.__kwdefaults__['check'] = False"),
    ("Cluster.kubectl_command: parameter was added as required: user", CLUSTER, "Cluster.kubectl_command = lambda self, user: 0"),
    ("Cluster.get: kind was 'function', is 'async function'", CLUSTER, "async def _get(self, *words): ...\nCluster.get = _get"),
    ("cluster:WaitTimeout: bases was", CLUSTER, "class WaitTimeout(Exception): ..."),
    ("store:Compacted.oldest: removed", "core/moorings_core/ports/store.py", "Compacted.__init__ = lambda self, revision, oldest: None"),
    ("WatchEvent: length was 3, is 4", "core/moorings_core/ports/client.py", "WatchEvent._fields += ('more',)"),
    ("pytest fixture namespace: removed", PLUGIN, "def namespace(lab): ..."),
    ("pytest fixture lab: scope was 'session'", PLUGIN, "@pytest.fixture\ndef lab(): ..."),
    ("pytest option --lab-keep: removed", PLUGIN, "def pytest_addoption(parser): ..."),
    ("cli moorings node start: removed", f"{CLI}/node.py", "del node.commands['start']"),
    ("cli moorings node poweroff <1>: removed", f"{CLI}/node.py", "poweroff.params.clear()"),
    ("cli moorings up -f: removed", f"{CLI}/up.py", FLAG("up", "file") + ".opts.remove('-f')"),
    ("cli moorings up --retain: values was 0, is 1", f"{CLI}/up.py", FLAG("up", "retain") + ".is_flag = False"),
    ("cli moorings up: required was []", f"{CLI}/up.py", "up.params.append(click.Option(['--owner'], required=True))"),
    ("cli moorings logs --tail: default was 200", f"{CLI}/logs.py", FLAG("logs", "tail") + ".default = 10"),
    ("cli moorings logs --name: environment was", f"{CLI}/logs.py", FLAG("logs", "name") + ".envvar = None"),
    ("cli moorings status -o: enum was", f"{CLI}/status.py", FLAG("status", "output") + ".type = click.Choice(['table'])"),
    ("file .server.audit: removed", FILE, f"del {SERVER}['properties']['audit']"),
    ("file .server.port: minimum was 1", FILE, f"{SERVER}['properties']['port']['minimum'] = 1024"),
    ("file .server.run[]: enum was", FILE, f"{SERVER}['properties']['run']['items']['enum'].remove('api')"),
    ("file .server: type was", FILE, f"{SERVER}['type'] = 'object'"),
    ("file .server: required was None", FILE, f"{SERVER}['required'] = ['port']"),
    (
        "backend storage btrfs poolSize: removed",
        "csi/moorings_csi/parameters.py",
        "BTRFS = replace(BTRFS, parameters=())",
    ),
]
# The expected report, a text of pyproject.toml, and its replacement.
REPLACED = [
    ("backend store sqlite: removed", '"store.sqlite" =', '"store.lite" ='),
    ("extra aws: removed", "\naws = [", "\namazon = ["),
]


@pytest.fixture(scope="module")
def report(tmp_path_factory):
    tree = tmp_path_factory.mktemp("tree")
    for package in snapshot.packages(snapshot.ROOT):
        shutil.copytree(package, tree / package.relative_to(snapshot.ROOT), ignore=shutil.ignore_patterns("*.pyc.*"))
    for _, file, code in APPENDED:
        with (tree / file).open("a") as source:
            source.write(f"\n{code}\n")
    pyproject = (snapshot.ROOT / "pyproject.toml").read_text()
    for _, old, new in REPLACED:
        pyproject = pyproject.replace(old, new)
    (tree / "pyproject.toml").write_text(pyproject)
    broken = snapshot.take(tree, names=LAST.python_names())
    shutil.rmtree(tree)
    return [str(each) for each in comparison.breaks(LAST.interface(), broken)]


@pytest.mark.parametrize("expected", [case[0] for case in APPENDED + REPLACED])
def test_a_break_is_reported(report, expected):
    assert any(expected in line for line in report)


def test_additions_are_no_breaks():
    old = {"function": {"signature": "(a, b)"}, "field": {"enum": [1], "maximum": 1, "required": ["a"], "pattern": "a"}}
    new = {"function": {"signature": "(a, b=1, c=2)"}, "field": {"enum": [1, 2], "maximum": 2, "required": []}, "verb": {}}
    assert comparison.breaks(old, new) == []


def test_what_goes_with_its_parent_is_one_break():
    old = {
        item: {} for item in ("cli moorings up", "cli moorings up -f", "cli moorings upgrade", "python a:", "python a:B", "python a:B.c")
    }
    assert [each.item for each in comparison.breaks(old, {})] == ["cli moorings up", "cli moorings upgrade", "python a:"]


CHANGELOG = """# Changelog

## 0.6.0

### Breaking changes

- Instead of `Cluster.pod_ip`, `moorings up --wait`, `--keep` and `server.port`, use something else with `moorings down`.

### Features

- `Cluster.apply` is faster.

## 0.5.0

### Breaking changes

- `Cluster.get` has gone.
"""


@pytest.mark.parametrize(
    ("item", "is_explained"),
    [
        ("python moorings_labs.cluster:Cluster.pod_ip", True),
        ("cli moorings up --wait", True),
        ("cli moorings volume move --keep", True),
        ("file .server.port", True),
        ("cli moorings down --wait", False),
        ("python moorings_labs.cluster:Cluster", False),
        ("python moorings_labs.cluster:Cluster.apply", False),
        ("python moorings_labs.cluster:Cluster.get", False),
    ],
)
def test_a_break_passes_only_with_its_own_step_in_this_version(item, is_explained):
    breaks = [comparison.Break(item, "removed")]
    assert upgrade_steps.unexplained(breaks, upgrade_steps.named_in(CHANGELOG, "0.6.0.dev0")) == ([] if is_explained else breaks)


def test_only_the_names_that_the_manual_shows_are_guarded(tmp_path):
    (tmp_path / "docs/guides").mkdir(parents=True)
    sections = "::: moorings_a.whole\n\n::: moorings_a.part\n    options:\n      members: [One]\n"
    (tmp_path / "docs" / "guides" / "page.md").write_text(f"{sections}\nCall `moorings_b.c.d`.\n\n    from moorings_e.f import g, h\n")
    (tmp_path / "ARCHITECTURE.md").write_text("`moorings_core.internal`")
    shown = {"moorings_a.whole", "moorings_a.part.One", "moorings_b.c.d", "moorings_e.f.g", "moorings_e.f.h"}
    assert set(manual.python_names(tmp_path)) == {*shown, *manual.ABBREVIATED}


def test_a_changed_record_is_an_error():
    with pytest.raises(ValueError, match="was changed"):
        replace(LAST, checksum="0" * 16).interface()


def test_a_tree_that_cannot_be_read_is_an_error(tmp_path):
    shutil.copy(snapshot.ROOT / "pyproject.toml", tmp_path)
    (tmp_path / "core/moorings_core").mkdir(parents=True)
    (tmp_path / "core/moorings_core/__init__.py").write_text("def (")
    with pytest.raises(RuntimeError, match="SyntaxError"):
        snapshot.take(tmp_path)

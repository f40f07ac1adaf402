"""The gate reports each kind of break: a copy of the source tree, without history, is broken in many ways at once."""

import shutil
from dataclasses import replace

import pytest

from tests.interface import comparison, snapshot
from tests.interface.releases import RELEASES, released_names

BUILDERS = "testing/moorings_testing/builders.py"
CLUSTER = "labs/moorings_labs/cluster.py"
PLUGIN = "labs/moorings_labs/pytest_plugin.py"
CLI = "labs/moorings_labs/cli"
FILE = "core/moorings_core/config/cluster_file.py"
SERVER = "FIELDS.schema['properties']['server']"
FLAG = "next(p for p in {}.params if p.name == '{}')".format

# The expected report, a file, and the code that is appended to it.
APPENDED = [
    ("moorings_labs.engine:: can't be imported", "labs/moorings_labs/_released/engine.py", "from moorings_labs import absent"),
    ("moorings_labs.pools:LAST: can't be imported", "labs/moorings_labs/networking/load_balancer_pool.py", "del LAST"),
    ("moorings_cni.backend:Backend.__call__: removed", "cni/moorings_cni/backend.py", "del Backend.__call__"),
    ("moorings_testing:pod: parameter was removed: name", BUILDERS, "def pod(): ..."),
    ("moorings_testing:node: kind was 'function', is 'value'", BUILDERS, "node = 1"),
    ("Cluster.pod_ip: removed", CLUSTER, "del Cluster.pod_ip"),
    ("Cluster.apply: positional parameter was moved: text", CLUSTER, "Cluster.apply = lambda self, namespace, text: 0"),
    ("Cluster.wait_for: parameter is now required: timeout", CLUSTER, "Cluster.wait_for.__defaults__ = ()"),
    ("Cluster.node: parameter default was changed: check", CLUSTER, "Cluster.node.__wrapped__.__kwdefaults__['check'] = False"),
    ("Cluster.kubectl_command: parameter was added as required: user", CLUSTER, "Cluster.kubectl_command = lambda self, user: 0"),
    ("Cluster.get: kind was 'function', is 'async function'", CLUSTER, "async def _get(self, *words): ...\nCluster.get = _get"),
    ("lab:NoSuchLab: bases was", "labs/moorings_labs/lab.py", "class NoSuchLab(Exception): ..."),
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
    ("backend storage btrfs poolSize: removed", "csi/moorings_csi/parameters.py", "BTRFS = Declaration()"),
]
# The expected report, a text of pyproject.toml, and its replacement.
REPLACED = [
    (
        "moorings.store.parameters sqlite: removed",
        'sqlite = "moorings_core.kubernetes.store.parameters',
        'lite = "moorings_core.kubernetes.store.parameters',
    ),
    ("moorings.cloud none: can't be imported", '"moorings_cloud.none"', '"moorings_cloud.absent"'),
    ("extra aws: removed", "\naws = [", "\namazon = ["),
]
REMOVED = "moorings_labs.nodes:: can't be imported"


@pytest.fixture(scope="module")
def report(tmp_path_factory):
    tree = tmp_path_factory.mktemp("tree")
    for package in snapshot.packages(snapshot.ROOT):
        shutil.copytree(package, tree / package.relative_to(snapshot.ROOT), ignore=shutil.ignore_patterns("*.pyc.*"))
    (tree / "labs/moorings_labs/_released/nodes.py").unlink()
    for _, file, code in APPENDED:
        with (tree / file).open("a") as source:
            source.write(f"\n{code}\n")
    pyproject = (snapshot.ROOT / "pyproject.toml").read_text()
    for _, old, new in REPLACED:
        pyproject = pyproject.replace(old, new)
    (tree / "pyproject.toml").write_text(pyproject)
    broken = snapshot.take(tree, names=released_names())
    shutil.rmtree(tree)
    return [line for release in RELEASES for line in comparison.breaks(release.interface(), broken)]


@pytest.mark.parametrize("expected", [REMOVED, *(case[0] for case in APPENDED + REPLACED)])
def test_a_break_is_reported(report, expected):
    assert any(expected in line for line in report)


def test_additions_are_no_breaks():
    old = {"function": {"signature": "(a, b)"}, "field": {"enum": [1], "maximum": 1, "required": ["a"], "pattern": "a"}}
    new = {"function": {"signature": "(a, b=1, c=2)"}, "field": {"enum": [1, 2], "maximum": 2, "required": []}, "verb": {}}
    assert comparison.breaks(old, new) == []


def test_a_changed_or_missing_record_is_an_error():
    with pytest.raises(ValueError, match="was changed"):
        replace(RELEASES[0], checksum=RELEASES[1].checksum).interface()
    with pytest.raises(FileNotFoundError):
        replace(RELEASES[0], commit="0000000").interface()


def test_a_tree_that_cannot_be_read_is_an_error(tmp_path):
    shutil.copy(snapshot.ROOT / "pyproject.toml", tmp_path)
    (tmp_path / "core/moorings_core").mkdir(parents=True)
    (tmp_path / "core/moorings_core/__init__.py").write_text("def (")
    with pytest.raises(RuntimeError, match="SyntaxError"):
        snapshot.take(tmp_path)

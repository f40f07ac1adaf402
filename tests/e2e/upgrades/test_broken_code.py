"""Code that does not work gets no further than one node, however often `moorings up` is repeated."""

import os
from contextlib import contextmanager

import pytest

from moorings_labs import layout, pytest_plugin
from moorings_labs.cluster import Cluster, run
from moorings_labs.node import node_processes
from tests.support.installed import install_wheel

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(600)]
THREE_SERVERS = """
storage: []
server: {store: {backend: etcd}}
lab: {profile: default, nodes: [{prefix: server, count: 3, roles: [server]}, {count: 1}]}
"""
TWO_NODES = "storage: []\nlab: {nodes: [{name: server, roles: [server]}, {count: 2}]}"
FAILING_SERVER = """
def run_server(*_):
    raise RuntimeError("a new bug")
"""
FAILING_PROXY = """
async def fail(self):
    raise RuntimeError("a new bug")
ProxyComponent.run = fail
"""
HANGING_PROXY = """
async def hang(self):
    import signal
    while True:
        signal.pause()
ProxyComponent.run = hang
"""


class Installation:
    """A copy of moorings that tests may edit."""

    def __init__(self, programs):
        self.programs = programs
        (self.packages,) = programs.parent.glob("lib/*/site-packages")

    def moorings(self, *words):
        return run([str(self.programs / "moorings"), *words], check=False, timeout=300)

    def up(self, lab, *flags):
        return self.moorings("up", "--no-merge", "--name", lab.name, *flags)

    @contextmanager
    def lab(self, text):
        lab = Cluster(f"broken{os.getpid()}")
        file = self.programs.parent / "cluster.yaml"
        file.write_text(text)
        watchdog = pytest_plugin.Watchdog(lab.name)
        try:
            created = self.up(lab, "-f", str(file))
            assert created.returncode == 0, created.stderr
            yield lab
        finally:
            pytest_plugin.finish(lab.name, watchdog)

    @contextmanager
    def with_code(self, module, code):
        file = self.packages / module
        original = file.rename(file.with_suffix(".original"))  # it may be a hard link into uv's cache
        file.write_text(original.read_text() + code)
        try:
            yield
        finally:
            original.replace(file)


@pytest.fixture(scope="module")
def installation(tmp_path_factory):
    return Installation(install_wheel(tmp_path_factory.mktemp("installation")))


def pids(lab, program, *nodes):
    return [node_processes.program_of(layout.find(lab.name), node, program) for node in nodes]


def test_a_server_that_does_not_start_leaves_the_other_servers_running(installation):
    with installation.lab(THREE_SERVERS) as lab:
        others = pids(lab, "server", "server-2", "server-3")
        with installation.with_code("moorings_core/processes/server/main.py", FAILING_SERVER):
            for _ in range(2):
                failed = installation.up(lab, "--wait", "3")
                assert failed.returncode != 0
                assert "server-1" in failed.stderr
                assert pids(lab, "server", "server-2", "server-3") == others
            lab.wait_for("the API", lambda: lab.kubectl("get", "--raw", "/readyz").stdout == "ok")
        repaired = installation.up(lab)
        assert repaired.returncode == 0, repaired.stderr


def test_an_agent_whose_proxy_fails_leaves_the_other_agents_running(installation):
    with installation.lab(TWO_NODES) as lab:
        other = pids(lab, "agent", "node-2")
        with installation.with_code("moorings_proxy/component.py", FAILING_PROXY):
            for seconds in ("10", "2"):
                failed = installation.up(lab, "--wait", seconds)
                assert failed.returncode != 0
                assert "node node-1 has failing components: proxy" in failed.stderr
                assert "a new bug" in failed.stderr
                assert pids(lab, "agent", "node-2") == other
            plan = installation.moorings("upgrade", "plan", "--kubeconfig", str(lab.kubeconfig))
            assert (plan.returncode, "components are failing on node-1" in plan.stdout) == (0, True)
        repaired = installation.up(lab)
        assert repaired.returncode == 0, repaired.stderr


def test_an_agent_that_hangs_leaves_the_other_agents_running(installation):
    with installation.lab(TWO_NODES) as lab:
        other = pids(lab, "agent", "node-2")
        with installation.with_code("moorings_proxy/component.py", HANGING_PROXY):
            for seconds in ("10", "2"):
                failed = installation.up(lab, "--wait", seconds)
                assert failed.returncode != 0
                assert "with the installed code, node node-1" in failed.stderr
                assert pids(lab, "agent", "node-2") == other
        (hung,) = pids(lab, "agent", "node-1")
        repaired = installation.up(lab)
        assert repaired.returncode == 0, repaired.stderr
        assert pids(lab, "agent", "node-1") != [hung]

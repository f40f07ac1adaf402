"""A minimal Debian without Python gets its packages from apt, and a bundle for its own Python. Needs the package indexes.

The root is entered directly: what is tested here is the scripts, and the other tests have SSH.
"""

import subprocess

import pytest

from moorings_core.clusters.lifecycle import host_setup
from moorings_core.clusters.lifecycle.host_checks import packages_for
from moorings_core.clusters.lifecycle.host_facts import read_facts
from moorings_core.clusters.lifecycle.hosts import Host, Target
from moorings_core.clusters.lifecycle.releases import Bundles
from moorings_core.clusters.lifecycle.ssh import Connection, ScriptFailed
from moorings_core.config import load_text
from tests.e2e.install.debian_root import ENTER, DebianRoot
from tests.support.installed import SYSTEM_PATH

pytestmark = [pytest.mark.long, pytest.mark.full_setup, pytest.mark.timeout(2400)]
CONFIG = load_text("machines: {hosts: [{address: a, roles: [server, node]}, {address: b, roles: [server]}, {address: c, roles: [server]}]}")


class RootConnection(Connection):
    def __init__(self, root):
        self.root = root

    def _words(self, *options, remote=""):
        namespaces = ["unshare", "--mount", "--pid", "--kill-child"]
        return ["env", "-i", f"PATH={SYSTEM_PATH}", *namespaces, "sh", "-ec", ENTER, "sh", str(self.root.path), remote]


async def test_packages_and_a_bundle_for_another_python_are_installed(tmp_path):
    root = DebianRoot(tmp_path / "root", "trixie")
    try:
        root.run("apt-get -qq update; apt-get -qq install --no-install-recommends iproute2 systemd >/dev/null")
        connection = RootConnection(root)
        host = Host(Target("a", roles=("server", "node")), connection, await read_facts(connection))
        assert host.facts.platform is None and {"python3-venv", "containerd", "etcd-server"} <= set(packages_for(CONFIG, host))
        await host_setup.install_packages(CONFIG, host)
        assert host.facts.platform.python == "3.13"
        assert (root.path / "etc/systemd/system/etcd.service").readlink().name == "null"
        assert "certs.d" in (root.path / "etc/containerd/config.toml").read_text()

        bundles = Bundles(CONFIG, (), tmp_path)
        bundle = bundles.of(host)
        upload = tmp_path / f"{bundle.release}-server.tar"
        bundle.write_upload(upload, is_server=True)
        upload.write_bytes(upload.read_bytes().replace(bundle.wheels[1].sha256.encode(), b"0" * 64))
        with pytest.raises(ScriptFailed, match="DO NOT MATCH THE HASHES"):
            await bundles.stage(host)
        upload.unlink()
        release = await bundles.stage(host)
        imports = "import moorings_core.processes.server.main, moorings_core.processes.agent.main"
        imports += ", moorings_core.kubernetes.scheduler.scheduler, re2, uvloop"
        root.run(f"/opt/moorings/releases/{release}/bin/python -c '{imports}'", network=False)
    finally:
        subprocess.run(["rm", "-rf", "--one-file-system", root.path], check=True)

"""Names of release 94d2a0b, called as its users' scripts call them: the gate shows only that they exist."""

import json
import os
import subprocess
import sys
import tarfile
from dataclasses import replace

import click
import pytest
import yaml
from click.testing import CliRunner

from moorings_core.ports.cloud import Disk, Instance, LoadBalancer, Route
from moorings_core.ports.cluster import FAST, ClusterConfig, LabConfig
from moorings_core.ports.runtime import ContainerSpec, Namespaces, Resources, Security
from moorings_core.ports.store import UnfinishedCopy
from moorings_labs import commands, demo, doctor, engine, golden, images, init, oci, pools
from moorings_labs.layout import Layout
from moorings_proxy.ebpf import source

SMALL_LAB = "lab: {nodes: [{name: server, roles: [server]}, {name: worker}]}"
LAB_SCRIPT = """
import asyncio, subprocess, sys
from pathlib import Path
from moorings_labs import audit, cgroups, engine, exchange, images, network, nodes

async def main(name, text):
    lab = await engine.up(name, text, 60)
    assert engine.find(name).server == "server" and lab.layout.id in audit.living()

    images.write_archive(Path("own.tar"), images.Image(("example.test/own:1",), ("true",)))
    assert await engine.load_image(lab, Path("own.tar")) == {"worker": True}
    ctr = ["ctr", "--address", str(lab.plan("worker").socket), "--namespace", "k8s.io", "images", "list"]
    assert b"example.test/own:1" in subprocess.check_output([*nodes.enter(lab.layout, "worker"), *ctr])
    assert await exchange.swap_network(lab.layout.kubeconfig, "routed", 60) > 0

    await nodes.power_off(lab.layout, "worker")
    assert [row["power"] for row in await engine.status(lab)] == ["on", "off"]
    groups = cgroups.make(lab.layout.cgroup, "worker")
    cgroups.remove(lab=lab.layout.cgroup, node="worker")
    assert groups and not any(group.exists() for group in groups)
    await network.remove_namespace(name=lab.layout.namespace("worker"))
    assert not Path("/run/netns", lab.layout.namespace("worker")).exists()

    await engine.down(name)
    assert [left for left in audit.leftovers(audit.read(), audit.living()) if left.lab == lab.layout.id] == []

asyncio.run(main(*sys.argv[1:]))
"""


@pytest.mark.lab
@pytest.mark.slow
def test_a_script_runs_a_lab(tmp_path, monkeypatch):
    monkeypatch.setenv("MOORINGS_LAB_EGRESS", "closed")
    name = f"script{os.getpid()}"
    try:
        subprocess.run([sys.executable, "-c", LAB_SCRIPT, name, SMALL_LAB], cwd=tmp_path, check=True, timeout=100)
    finally:
        subprocess.run([sys.executable, "-m", "moorings_core.cli", "down", name], capture_output=True)


@pytest.mark.lab
@pytest.mark.slow
def test_make_lab_takes_its_file_as_text(make_lab):
    assert [node["metadata"]["name"] for node in make_lab(text=SMALL_LAB).get("nodes")["items"]] == ["worker"]


def test_a_script_builds_an_image_with_its_own_file(tmp_path):
    program = tmp_path / "hello"
    program.write_text("echo hello")
    images.write_archive(tmp_path / "image.tar", images.Image(("example.test/hello:1",), ("/bin/hello",), files={"bin/hello": program}))
    with tarfile.open(tmp_path / "image.tar") as archive:
        [manifest] = json.load(archive.extractfile("manifest.json"))
        with tarfile.open(fileobj=archive.extractfile(manifest["Layers"][-1])) as layer:
            assert layer.extractfile("bin/hello").read() == b"echo hello"
    assert manifest["RepoTags"] == ["example.test/hello:1"]


def test_setting_a_constant_of_a_renamed_module_has_an_effect(monkeypatch):
    monkeypatch.setattr(pools, "LAST", 210)
    layout = Layout("script", 1)
    cloud = yaml.safe_load(pools.with_pools("cloud: {backend: metal}", layout))["cloud"]
    assert cloud["parameters"]["pools"] == [f"{layout.address(200)}-{layout.address(210)}"]


def test_errors_are_caught_by_their_released_names(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(oci.NoProgram):
        oci.program()
    with pytest.raises(golden.GoldenError):
        golden.directory()
    with pytest.raises(doctor.Lacking, match="no widget"):
        doctor.need([doctor.Check(name="widget", costs="widgets", probe=lambda: "no widget", needed=True)])
    assert "clang" in source.lacking_clang()


def test_the_demos_cluster_file_is_found_and_checked():
    assert engine.check((demo.LABS / "topologies" / "demo.yaml").read_text(), "demo.yaml").lab.nodes


def test_a_child_of_init_runs_and_logs(tmp_path):
    child = init.Child({"name": "echo", "command": ["echo", "hello"], "log": str(tmp_path / "log")})
    child.start()
    os.waitpid(child.pid, 0)
    assert (tmp_path / "log").read_text() == "hello\n"


def test_a_verb_of_another_package_uses_the_options_of_labs():
    @click.command()
    @commands.NAME
    @commands.WAIT
    def verb(name, wait):
        click.echo(f"{name} {wait}")

    assert CliRunner().invoke(verb, env={"MOORINGS_LAB_NAME": None}).output == "moorings 60.0\n"


@pytest.mark.parametrize("variable", [None, "other"])
@pytest.mark.parametrize(
    "line", ["down", "status", "kubeconfig", "exec_ n true", "logs n", "node start n", "node poweroff n", "swap network routed"]
)
def test_verbs_mean_the_lab_moorings_or_that_of_the_variable(tmp_path, line, variable):
    verb, *arguments = line.split()
    if verb == "down" and os.geteuid() != 0:
        pytest.skip("down needs root")
    result = CliRunner().invoke(getattr(commands, verb), arguments, env={"MOORINGS_LAB_ROOT": str(tmp_path), "MOORINGS_LAB_NAME": variable})
    assert isinstance(result.exception, engine.NoSuchLab)
    assert f"no lab '{variable or 'moorings'}'" in str(result.exception)


def test_the_values_of_a_cloud_keep_their_fields_and_defaults():
    assert replace(Instance("id", "node-1"), zone="a") == Instance("id", "node-1", "running", zone="a")
    assert Route("10.64.1.0/24", "node-1").node == "node-1"
    assert Disk("data", 1024).size == 1024


def test_fields_are_taken_in_the_order_of_either_release():
    default = ClusterConfig()
    sections = (default.name, default.server, default.network, default.services, default.storage, default.cloud, default.runtime)
    lab = LabConfig(profile="default")
    assert ClusterConfig(*sections, lab, FAST) == ClusterConfig(*sections, (), lab, FAST) == ClusterConfig(lab=lab, timing=FAST)

    balancer = (("default", "web"), "uid", (), (), ("IPv4",), "", "")
    assert LoadBalancer(*balancer, "17").version == "17"
    assert LoadBalancer(*balancer, True).prefers is True

    container = ("main", 0, "image", (), (), "", (), (), {}, {}, "log", Resources(), Security(), Namespaces(), ())
    expected = ContainerSpec(*container, stdin=True, tty=True)
    assert ContainerSpec(*container, True, False, True) == ContainerSpec(*container, frozenset(), True, False, True) == expected


def test_a_store_raises_unfinished_copy_with_or_without_a_message():
    assert [str(UnfinishedCopy()), str(UnfinishedCopy("cut short"))] == ["", "cut short"]

"""Labs with upstream's Kubernetes that differ from the default one."""

import pytest
import yaml

from moorings_labs.bundled import cluster_files
from moorings_labs.cluster import CommandFailed

pytestmark = [pytest.mark.lab, pytest.mark.oracle, pytest.mark.long, pytest.mark.timeout(600)]
NETWORK_CHECKS = [f"--only={name}" for name in ("pods", "service", "nodeport", "dns")]


@pytest.mark.parametrize("lost", ["server-1", "server-3"])
def test_three_servers_outlast_the_loss_of_one(make_lab, section, lost):
    nodes = [{"prefix": "server", "count": 3, "roles": ["server"]}, {"count": 2}]
    lab = make_lab({"lab": {"profile": "default", "kubernetes": section(), "nodes": nodes}})
    lab.moorings("node", "poweroff", lost)
    lab.wait_for("the API", lambda: lab.kubectl("create", "namespace", "written", check=False).returncode == 0, 60)
    lab.wait_for("a controller manager", lambda: lab.get("serviceaccount/default", "-n", "written"), 90)
    lab.moorings("swap", "network", "routed", timeout=300)
    lab.moorings("check", *NETWORK_CHECKS, "--settle=60", timeout=300)


def test_kube_proxy_and_coredns_serve_in_place_of_ours(make_lab, section):
    services = {"backend": "external", "dns": {"backend": "external"}}
    lab = make_lab({"services": services, "lab": {"kubernetes": section(kubeProxy=True, coreDNS=True), "nodes": [{"count": 2}]}})
    lab.moorings("check", *NETWORK_CHECKS, timeout=300)
    tables = lab.node("node-1", "nft", "list", "tables")
    assert "kube-proxy" in tables
    assert "moorings_proxy" not in tables


def test_racks_with_bgp_and_manifests(make_lab, section):
    path = cluster_files.find("two-racks")
    file = yaml.safe_load(path.read_text())
    file["lab"] |= {"kubernetes": section(), "manifests": [str(path.parent / name) for name in file["lab"]["manifests"]]}
    lab = make_lab(file)
    with lab.load("http://shop/", source="client", rate=50) as load, lab.fault("link-down", "spine-1"):
        lab.kubectl("rollout", "status", "deploy/shop")
        lab.moorings("check", "--only=pods", timeout=300)
    assert load.failed == 0


def test_two_address_families(make_lab, section):
    ranges = {"network": {"podCIDRs": ["10.64.0.0/16", "fd64::/56"]}, "services": {"CIDRs": ["10.96.0.0/16", "fd96::/112"]}}
    lab = make_lab(ranges | {"lab": {"kubernetes": section(), "nodes": [{"count": 2}]}})
    assert [len(node["spec"]["podCIDRs"]) for node in lab.get("nodes")["items"]] == [2, 2]
    lab.moorings("check", *NETWORK_CHECKS, timeout=300)


@pytest.mark.parametrize("program", ["etcd", "apiserver", "controller-manager", "scheduler", "kubelet"])
def test_a_wrong_flag_is_shown(make_lab, section, program):
    with pytest.raises(CommandFailed, match=r"(unknown flag|not defined): -+no-such-flag"):
        make_lab({"lab": {"kubernetes": section(flags={program: {"no-such-flag": "1"}}), "nodes": [{"count": 1}]}})


@pytest.mark.parametrize("backends", [True, False])
def test_up_repairs_a_wrong_flag(make_lab, section, tmp_path, backends):
    def file_with(flags):
        kubernetes = section(backends=backends, flags={"apiserver": flags})
        return {"server": {"featureGates": {"AllAlpha": False}}, "lab": {"kubernetes": kubernetes, "nodes": [{"count": 1}]}}

    def up(flags):
        (tmp_path / "changed.yaml").write_text(yaml.safe_dump(file_with(flags)))
        return lab.moorings("up", "-f", str(tmp_path / "changed.yaml"), "--no-merge", check=False)

    lab = make_lab(file_with({}))
    assert up({"no-such-flag": "1"}).returncode == 0
    lab.moorings("node", "poweroff", "server")
    assert "no-such-flag" in lab.moorings("node", "start", "server", check=False).stderr
    lab.moorings("node", "poweroff", "server")
    assert up({"service-node-port-range": "4000-4001"}).returncode == 0
    lab.kubectl("create", "service", "nodeport", "low", "--tcp=80", "--node-port=4000")
    assert ("has no cluster file" in lab.moorings("swap", "network", "routed", "--dry-run", check=False).stderr) != backends

"""Verbs delete only what is the lab's, change nothing with --dry-run, and exit with 0 only for what they have seen."""

import json
import shutil
import subprocess
import sys

import pytest

from moorings_core.kernel import mounts
from moorings_labs import layout
from moorings_labs.cluster import Cluster
from moorings_labs.lab import find_lab
from moorings_labs.pytest_plugin import temporary_lab
from tests.support.dry_runs import OF_A_LAB, plan_of

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]
CLUSTER = "lab: {profile: default, nodes: [{count: 1}]}"
HEALTH = "/api/v1/nodes/node-1/proxy/healthz"


@pytest.fixture(scope="module")
def own(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield lab


def refusal(lab, *words):
    result = lab.moorings(*map(str, words), check=False)
    assert result.returncode, result.stdout
    return result.stderr


def test_dry_runs_print_the_plan_of_the_lab(own, tmp_path):
    created = own.moorings("token", "create", "--ttl", "600")
    assert f"target: lab {own.name}, https://" in created.stderr
    token = created.stdout.partition(".")[0]
    (find_lab(own.name).plan("node-1").root / "sample").write_text("1234")
    for name, arguments in OF_A_LAB.items():
        words = f"{name} {arguments} --dry-run -o json".format(directory=tmp_path, token=token).split()
        assert plan_of(own.moorings(*words).stdout)["target"] == f"lab {own.name}", name
    assert token in [entry["id"] for entry in json.loads(own.moorings("token", "list", "-o", "json").stdout)["tokens"]]
    assert not list(tmp_path.iterdir())


def test_a_context_means_its_lab_except_for_down(own, tmp_path, monkeypatch):
    def moorings(words, text=""):
        command = [sys.executable, "-m", "moorings_core.cli", *words.split()]
        result = subprocess.run(command, input=text, capture_output=True, text=True, timeout=120, check=False)
        return result.stdout + result.stderr

    own.moorings("export", "kubeconfig", "--kubeconfig", str(tmp_path / "config"))
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
    assert moorings("swap proxy ebpf --dry-run").startswith(f"lab {own.name}, ")
    assert "the store is not backed up" in moorings(f"cluster status -f - --context moorings-{own.name}", CLUSTER)
    assert "run `moorings down LAB`" in moorings("down --dry-run")
    monkeypatch.setenv("MOORINGS_LAB_ROOT", str(tmp_path / "none"))  # now it is a cluster like any other
    assert "KUBECONFIG leads to the cluster" in moorings("apply -f - --dry-run", "metadata: {name: bank}")


def test_dry_runs_change_nothing(own):
    assert "server and node-1" in own.moorings("down", "--dry-run").stdout
    assert "you lose: the node node-1" in own.moorings("node", "remove", "node-1", "--force", "--dry-run").stdout
    assert not own.get("node", "node-1")["spec"].get("unschedulable")
    own.kubectl("get", "--raw", HEALTH)


def test_dry_runs_of_swaps_validate_and_write_nothing(own):
    own.moorings("swap", "cloud", "metal")
    own.kubectl("create", "service", "loadbalancer", "web", "--tcp=80")
    ingress = own.wait_for("an address", lambda: own.get("service", "web")["status"]["loadBalancer"].get("ingress"))
    stored = own.get("configmap", "moorings", "-n", "kube-system")
    assert f"the addresses of default/web ({ingress[0]['ip']})" in own.moorings("swap", "cloud", "none", "--dry-run").stdout
    for port, backend in (("network", "routed"), ("proxy", "ebpf")):
        assert f"-> {backend} " in own.moorings("swap", port, backend, "--dry-run").stdout
    assert "confirm metal" in own.moorings("swap", "cloud", "metal", "--dry-run").stdout
    assert "nonsense" in refusal(own, "swap", "cloud", "nonsense", "--dry-run")
    assert own.get("configmap", "moorings", "-n", "kube-system")["data"] == stored["data"]


def test_dry_runs_of_faults_and_exports_leave_files_and_tables(own, tmp_path):
    file = find_lab(own.name).plan("node-1").root / "sample"
    file.write_text("1234")
    assert "to 2 bytes" in own.moorings("fault", "truncate", "node-1", "--program", "agent", "--file", "sample", "--dry-run").stdout
    assert file.read_text() == "1234"
    for _ in range(2):
        assert "moorings_proxy" in own.moorings("fault", "flush", "node-1", "--component", "proxy", "--dry-run").stdout
    assert "write to" in own.moorings("export", "logs", str(tmp_path / "logs"), "--dry-run").stdout
    assert not (tmp_path / "logs").exists()
    assert "context" in own.moorings("export", "kubeconfig", "--kubeconfig", str(tmp_path / "config"), "--dry-run").stdout
    assert not (tmp_path / "config").exists()


def test_a_node_answers_as_soon_as_it_is_started(own):
    own.moorings("node", "poweroff", "node-1")
    own.moorings("node", "start", "node-1")
    own.kubectl("get", "--raw", HEALTH)


@pytest.mark.full_setup
def test_a_node_answers_as_soon_as_its_clock_is_healed(own):
    with own.fault("clock", "node-1", seconds=5):
        pass
    own.kubectl("get", "--raw", HEALTH)


def test_taking_down_a_copy_leaves_the_original_running(own, tmp_path, monkeypatch):
    copy = Cluster(own.name)
    (tmp_path / copy.name).mkdir()
    shutil.copy(own.kubeconfig.with_name("state.json"), tmp_path / copy.name)
    with monkeypatch.context() as patch:
        patch.setenv(layout.ROOT, str(tmp_path))
        assert "has the same id" in refusal(copy, "down")
    own.kubectl("get", "--raw", HEALTH)


def test_no_lab_is_made_in_a_directory_of_the_user(tmp_path, monkeypatch):
    monkeypatch.setenv(layout.ROOT, str(tmp_path))
    (tmp_path / "project/src").mkdir(parents=True)
    assert "is not a lab" in refusal(Cluster("project"), "up", "--no-merge")
    assert [path.name for path in (tmp_path / "project").iterdir()] == ["src"]


def test_a_node_is_not_removed_with_what_is_mounted_in_it(own, tmp_path):
    (tmp_path / "file").touch()
    target = layout.find(own.name).node_root("node-1") / "mine"
    target.mkdir()
    mounts.bind(tmp_path, target)
    try:
        assert "umount" in refusal(own, "node", "remove", "node-1", "--force")
    finally:
        mounts.unmount(target)
    assert (tmp_path / "file").exists()


def test_a_running_cluster_is_not_swept(own, tmp_path):
    (tmp_path / "cloud.yaml").write_text("cloud: {backend: none}")
    uid = own.get("namespace", "kube-system")["metadata"]["uid"]
    assert "is the running cluster" in refusal(own, "cloud", "sweep", "--cluster", uid, "--config", tmp_path / "cloud.yaml", "--delete")


def test_an_export_keeps_the_users_cluster_file(own, tmp_path):
    (tmp_path / "cluster.yaml").write_text("mine")
    assert "name another directory" in refusal(own, "export", "logs", tmp_path)
    assert (tmp_path / "cluster.yaml").read_text() == "mine"


@pytest.mark.parametrize(
    "section",
    [
        "server: {audit: {directory: PATH}}",
        "services: {dns: {resolvConf: PATH}}",
        "kubelet: {imageCredentialProviderConfig: PATH, imageCredentialProviderBinDir: /usr/bin}",
    ],
)
def test_unusable_paths_are_not_applied(own, tmp_path, section):
    file = tmp_path / "cluster.yaml"
    file.write_text(f"{CLUSTER}\n{section.replace('PATH', str(file / 'below'))}")
    message = refusal(own, "apply", "-f", file)
    assert any(reason in message for reason in ("is a file", "does not exist", "is not a file"))


def test_what_if_takes_only_kinds_that_are_served_or_defined(own, tmp_path):
    def manifest(*kinds):
        spec = {"group": "example.com", "names": {"kind": "Thing"}, "versions": [{"name": "v1"}]}
        items = [{"apiVersion": version, "kind": kind, "metadata": {"name": "a"}, "spec": spec} for version, kind in kinds]
        (tmp_path / "a.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
        return str(tmp_path / "a.json")

    for mistake in (("apps/v1", "deployment"), ("v1", "Deployment"), ("extensions/v1beta1", "Deployment")):
        assert "did you mean Deployment in apps/v1?" in refusal(own, "what-if", "--add", manifest(mistake))
    valid = manifest(("v1", "ConfigMap"), ("example.com/v1", "Thing"), ("apiextensions.k8s.io/v1", "CustomResourceDefinition"))
    own.moorings("what-if", "--add", valid)


def test_a_swap_that_no_node_can_confirm_is_refused(own):
    own.moorings("node", "remove", "node-1", "--force")
    try:
        assert own.get("nodes")["items"] == []
        for words in ("services ipvs", "network routed"):
            assert "no node is Ready" in refusal(own, "swap", *words.split())
        assert "not verified" in own.moorings("swap", "dns", "builtin").stderr
    finally:
        own.moorings("node", "add", "node-1")
    assert "on all nodes" in own.moorings("swap", "services", "nftables").stdout

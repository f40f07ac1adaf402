"""What Helm renders from the chart."""

import base64
import subprocess
from contextlib import closing

import pytest
import yaml

from moorings_core.client.resources import CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, SERVICES
from moorings_core.config.validation import validate
from moorings_core.ports.client import Create
from moorings_core.ports.objects import Resource
from moorings_csi.disks.parameters import AWS as EBS
from moorings_csi.disks.parameters import GCE as PERSISTENT_DISKS
from tests.differential import peers
from tests.unit.cloud.controlled import balanced, controlled, given, gone, machine_node, reason
from tests.unit.cloud.memory_cloud import MemoryCloud
from tests.upstream.control_plane.programs import token_kubeconfig

from .images import CHART, UPSTREAM, render, require

NETWORK = {"network": {"podCIDRs": ["10.244.0.0/16"]}}
MONITORS = {"monitors": ["192.0.2.1", "[2001:db8::1]:3300"]}
GCE = NETWORK | {
    "cni": {"enabled": False},
    "cloudController": {"enabled": True},
    "cloud": {"backend": "gce", "parameters": {"project": "my-project", "region": "europe-west4"}},
}


def storage(backend, **parameters):
    return {"cni": {"enabled": False}, "csi": {"enabled": True, "backend": backend, "parameters": parameters}}


def cluster_file(values):
    secret = next(document for document in render(values) if document["metadata"]["name"] == "moorings-values")
    return validate(base64.b64decode(secret["data"]["cluster.yaml"]).decode(), "values")


@pytest.mark.parametrize(
    ("values", "workloads"),
    [
        (NETWORK, {"cni", "controller"}),
        (NETWORK | {"cni": {"enabled": False}, "proxy": {"enabled": True}, "apiServer": {"host": "192.0.2.1"}}, {"proxy", "controller"}),
        ({"cni": {"enabled": False}, "csi": {"enabled": True}}, {"csi"}),
        ({"cni": {"enabled": False}, "csi": {"enabled": True, "backend": "aws", "snapshots": True}}, {"csi", "csi-controller"}),
        (GCE, {"cloud"}),
        ({"cni": {"enabled": False}, "moves": {"enabled": True}}, {"moves"}),
    ],
)
def test_each_switch_works_alone(values, workloads):
    names = {document["metadata"]["name"] for document in render(values) if document["kind"] in ("DaemonSet", "Deployment")}
    assert names == {f"moorings-{name}" for name in workloads}


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({}, "set network.podCIDRs"),
        (NETWORK | {"proxy": {"enabled": True}}, "set apiServer.host"),
        (NETWORK | {"cloudController": {"enabled": True}}, "needs cloud.backend"),
        (NETWORK | {"proxy": {"enable": True}}, "enable"),
        (NETWORK | {"csi": {"enabled": "false"}}, "boolean"),
        (NETWORK | {"apiServer": {"host": "192.0.2.1:6443"}}, "host"),
        (NETWORK | {"image": {"repository": "registry.example:5000/moorings:0.2.0"}}, "repository"),
        ({"network": {"podCIDRs": "10.244.0.0/16"}}, "podCIDRs"),
        ({"network": NETWORK["network"] | {"parameters": {"binDir": "/usr/lib/cni"}}}, "set cni.binDir"),
        (storage("ceph"), "set csi.parameters.monitors"),
        (storage("cephfs", client="userspace", **MONITORS), "would stop with the driver's pod"),
        (storage("ceph", secret="ceph", **MONITORS), "expected NAMESPACE/NAME"),
        (storage("ceph", reclaimPolicy="Retain", **MONITORS), "set csi.storageClass.reclaimPolicy"),
        (storage("ceph", driver="rbd.example", **MONITORS), "csi.parameters.driver is not supported"),
        (storage("nfs", volumeBindingMode="Immediate"), "csi.parameters.volumeBindingMode is not supported"),
        (storage("cephfs", pool="volumes", **MONITORS), "cephfs has no parameter pool"),
        (storage("cephfs", encrypted=True, **MONITORS), "cephfs has no parameter encrypted"),
        (storage("lvm", encrypted=True), "set csi.storageClass.parameters.encrypted"),
        (storage("image", encryptionSecret="storage/key"), "csi.parameters.encryptionSecret is not supported"),
        (storage("image", root="/mnt/pool"), "set csi.dataDir"),
        (storage("lvm", devices={"data": ["/dev/sdb"]}), "csi.parameters.devices: expected a value or a list"),
        ({"cni": {"enabled": False}, "csi": {"enabled": True, "backend": "nfs", "snapshots": True}}, "nfs has no snapshots"),
    ],
)
def test_a_missing_or_wrong_value_is_named(values, message):
    with pytest.raises(subprocess.CalledProcessError) as failure:
        render(values)
    assert message in failure.value.stderr


def test_values_stay_text():
    csi = {
        "enabled": True,
        "dataDir": "/mnt/disk #1: $(a)/",
        "parameters": {"name": "$(NODE_NAME)"},
        "storageClass": {"name": "123", "parameters": {"iops": 2000000}},
        "nodeSelector": {"storage": True},
        "podAnnotations": {"prometheus.io/scrape": False},
    }
    image = {"repository": "registry.example:5000/moorings", "tag": 20261229}
    documents = {document["kind"]: document for document in render({"cni": {"enabled": False}, "csi": csi, "image": image})}
    assert (documents["StorageClass"]["metadata"]["name"], documents["StorageClass"]["parameters"]) == ("123", {"iops": "2000000"})
    pod = documents["DaemonSet"]["spec"]["template"]
    assert pod["metadata"]["annotations"] == {"prometheus.io/scrape": "false", "prometheus.io/port": "9646"}
    assert pod["spec"]["nodeSelector"]["storage"] == "true"
    driver = pod["spec"]["containers"][0]
    assert driver["image"] == "registry.example:5000/moorings:20261229"
    assert {"--root=/mnt/disk #1: $$(a)/pool", "--parameter=name=$$(NODE_NAME)"} <= set(driver["args"])


@pytest.mark.parametrize(
    ("values", "argument"),
    [
        (storage("lvm", devices=["/dev/sdb", "/dev/sdc"]), "devices=/dev/sdb,/dev/sdc"),
        (storage("nfs", mountOptions=["nfsvers=4.1", "port=2050"]), "mountOptions=nfsvers=4.1,port=2050"),
        (storage("ceph", **MONITORS), "monitors=192.0.2.1,[2001:db8::1]:3300"),
        (storage("cephfs", client="auto", **MONITORS), "client=kernel"),
    ],
)
def test_the_driver_gets_parameters_as_its_command_line_takes_them(values, argument):
    daemon_set = next(document for document in render(values) if document["kind"] == "DaemonSet")
    assert f"--parameter={argument}" in daemon_set["spec"]["template"]["spec"]["containers"][0]["args"]


def test_cephs_class_has_the_pool_and_only_its_secret_is_readable():
    documents = render(storage("ceph", pool="fast", encrypted=True, secret="storage/key", **MONITORS))
    parameters = next(document for document in documents if document["kind"] == "StorageClass")["parameters"]
    calls = ("provisioner", "controller-publish", "controller-expand", "node-stage", "node-expand")
    secret = {
        f"csi.storage.k8s.io/{call}-secret-{key}": name for call in calls for key, name in (("namespace", "storage"), ("name", "key"))
    }
    assert parameters == {"pool": "fast", "encrypted": "true", **secret}
    rules = [(document["metadata"].get("namespace"), rule) for document in documents for rule in document.get("rules") or ()]
    assert [(namespace, rule["resourceNames"]) for namespace, rule in rules if "secrets" in rule["resources"]] == [("storage", ["key"])]


@pytest.mark.parametrize(("backend", "declaration"), [("aws", EBS), ("gce", PERSISTENT_DISKS)])
def test_a_disks_settings_are_not_given_to_a_driver_that_ignores_them(backend, declaration):
    for name in (parameter.name for parameter in declaration.parameters if parameter.in_class):
        with pytest.raises(subprocess.CalledProcessError) as failure:
            render(storage(backend, **{name: "true"}))
        assert f"set csi.storageClass.parameters.{name} " in failure.value.stderr
    assert render(storage(backend, **{parameter.name: "1" for parameter in declaration.parameters if parameter.shared}))


@pytest.mark.parametrize(("backend", "removed"), [("ceph", "pool"), ("cephfs", "pool"), ("lvm", "thinPool"), ("aws", "luks")])
def test_null_removes_a_parameter(backend, removed):
    kept = MONITORS if backend.startswith("ceph") else {}
    assert render(storage(backend, **kept, **{removed: None})) == render(storage(backend, **kept))


@pytest.mark.oracle
def test_an_upgrade_that_would_strand_volumes_changes_nothing(tmp_path):
    require("helm", "etcd", "kube-apiserver")
    with closing(peers.upstream(tmp_path / "peer")) as peer:
        kubeconfig = token_kubeconfig(tmp_path / "kubeconfig", f"https://127.0.0.1:{peer.port}", peers.TOKEN)

        def upgrade(values):
            flags = ["--install", "--reuse-values", "--namespace=kube-system", f"--kubeconfig={kubeconfig}", f"--set={values}"]
            result = subprocess.run([UPSTREAM / "helm", "upgrade", "moorings", CHART, *flags], capture_output=True, text=True, timeout=120)
            return result.stderr if result.returncode else ""

        def ask(method, path, body=None):
            answer = peer.ask(peers.Request(method, path, body))
            assert answer.code < 300, answer.body
            return answer.body

        assert upgrade("cni.enabled=false,csi.enabled=true,csi.backend=ceph,csi.parameters.monitors=192.0.2.1") == ""
        assert upgrade("csi.parameters.monitors={192.0.2.1,[2001:db8::1]:3300},csi.snapshots=true,csi.storageClass.default=true") == ""
        source = {"driver": "ceph.csi.moorings.dev", "volumeHandle": "volumes/data"}
        spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "csi": source}
        ask("POST", "/api/v1/persistentvolumes", {"metadata": {"name": "data"}, "spec": spec})

        refusal = upgrade("csi.parameters.secret=kube-system/other")
        role = ask("GET", "/apis/rbac.authorization.k8s.io/v1/namespaces/kube-system/roles/moorings-csi-ceph")
        assert role["rules"][0]["resourceNames"] == ["ceph"]
        assert "kubectl delete storageclass moorings-ceph" in refusal
        assert "kubectl delete storageclass moorings-ceph" in upgrade("csi.storageClass.reclaimPolicy=Retain")
        assert "PersistentVolume data" in upgrade("csi.backend=cephfs")
        assert "PersistentVolume data" in upgrade("csi.enabled=false")

        ask("DELETE", "/apis/storage.k8s.io/v1/storageclasses/moorings-ceph")
        assert upgrade("csi.parameters.pool=fast") == ""
        assert ask("GET", "/apis/storage.k8s.io/v1/storageclasses/moorings-ceph")["parameters"]["pool"] == "fast"

        volume = ask("DELETE", "/api/v1/persistentvolumes/data")
        volume["metadata"]["finalizers"] = []
        ask("PUT", "/api/v1/persistentvolumes/data", volume)
        assert upgrade("csi.backend=image,csi.parameters.pool=null,csi.parameters.monitors=null") == ""
        assert upgrade("csi.parameters.capacity=1Gi") == ""  # a class without parameters is unchanged, too


def test_the_claims_of_blocks_outlast_an_upgrade_without_block_size():
    assert "moorings-pod-blocks" in {document["metadata"]["name"] for document in render(NETWORK)}


def test_parameters_reach_the_cluster_file_unchanged():
    parameters = {"vni": 16777215, "checksumOffload": False, "chained": [{"type": "tuning", "sysctl": {"net.core.somaxconn": "1024"}}]}
    network = cluster_file({"network": NETWORK["network"] | {"mtu": 1400, "parameters": parameters}}).config.network
    assert (network.parameters, network.mtu) == (parameters, 1400)
    assert cluster_file(GCE).config.cloud.parameters == GCE["cloud"]["parameters"]


async def test_the_rights_of_the_cloud_controllers_are_enough(api):
    kinds = {"ClusterRole": CLUSTER_ROLES, "ClusterRoleBinding": CLUSTER_ROLE_BINDINGS}
    kinds |= {kind: Resource("rbac.authorization.k8s.io", "v1", f"{kind.lower()}s", kind, True) for kind in ("Role", "RoleBinding")}
    for result in await api.client.commit([Create(kinds[role["kind"]], role) for role in render(GCE) if role["kind"] in kinds]):
        assert isinstance(result, dict), result

    class Limited:
        client = api.client_of("system:serviceaccount:kube-system:moorings-cloud")

    await api.create(machine_node("n1", podCIDRs=["10.0.1.0/24"], podCIDR="10.0.1.0/24"), balanced())
    async with controlled(Limited, MemoryCloud(), routes=True):
        await given(api)
        await reason(api, "EnsuredLoadBalancer")
        await api.client.delete(SERVICES, "web", "default")
        await gone(api)


def test_the_chart_has_the_alerts_and_the_dashboard():
    metrics = {"prometheusRule": True, "dashboard": True, "runbookURL": "https://manual.example/help"}
    objects = {each["metadata"]["name"]: each for each in render(NETWORK | {"metrics": metrics})}
    alerts = (CHART / "monitoring/alerts.yaml").read_text().replace("docs/guides/troubleshooting.md", metrics["runbookURL"])
    assert objects["moorings-alerts"]["spec"] == yaml.safe_load(alerts)
    dashboard = objects["moorings-dashboard"]
    assert dashboard["metadata"]["labels"]["grafana_dashboard"] == "1"
    assert dashboard["data"]["moorings.json"] == (CHART / "monitoring/dashboard.json").read_text()

"""The life of a cluster on an empty platform, from the client outside, with the shipped files and only the documented rights."""

import json
import platform
import re

import pytest
import yaml

from moorings_core.clusters.bundles.wheels import cache_directory
from moorings_labs.bundled.cluster_files import by_name

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.long, pytest.mark.timeout(1500)]
DIARY = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: diary}
spec:
  selector: {matchLabels: {app: diary}}
  template:
    metadata: {labels: {app: diary}}
    spec:
      terminationGracePeriodSeconds: 1
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 100, preference: {matchExpressions: [{key: moorings.dev/spot, operator: Exists}]}}
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [sh, -c, 'echo $NODE >> /data/diary; sync /data/diary /data; touch /ready; sleep 9999']
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
        readinessProbe: {exec: {command: [test, -e, /ready]}, periodSeconds: 1}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""
LOCAL_VOLUME = """
apiVersion: v1
kind: PersistentVolume
metadata: {name: on-boot-disk}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Gi}
  local: {path: /srv}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [shop-web-2]}]}]}}
"""


class Rehearsal:
    def __init__(self, lab, file):
        self.lab = lab
        self.file = file
        self.kubeconfig = ""

    def moorings(self, *words):
        done = self.lab.client("moorings", *words, "-f", str(self.file))
        print(done.stderr, done.stdout)
        return done

    def create(self):
        done = self.moorings("cluster", "create")
        self.kubeconfig = done.stdout.strip()
        return done.stderr

    def kubectl(self, *words):
        return self.lab.client("kubectl", "--kubeconfig", self.kubeconfig, *words).stdout

    def ready_nodes(self):
        nodes = json.loads(self.kubectl("get", "nodes", "-o", "json"))["items"]
        conditions = {node["metadata"]["name"]: {c["type"]: c["status"] for c in node["status"]["conditions"]} for node in nodes}
        return {
            node["metadata"]["name"]: conditions[node["metadata"]["name"]]["Ready"] == "True" and not node["spec"].get("taints")
            for node in nodes
        }

    def resize(self, count):
        tree = yaml.safe_load(self.file.read_text())
        tree["machines"]["pools"][-1]["count"] = count
        self.file.write_text(yaml.safe_dump(tree))
        self.moorings("apply")

    def diary(self):
        return self.kubectl("exec", "diary-0", "--", "cat", "/data/diary").split()


@pytest.fixture
def rehearse(make_lab, tmp_path):
    def start(like):
        file = tmp_path / f"{like}.yaml"
        file.write_text(by_name()[like].read_text())
        return Rehearsal(make_lab(file, like=like), file)

    return start


@pytest.mark.parametrize("like", ["gce", "aws"])
def test_one_command_creates_a_cluster_that_grows_heals_and_is_deleted(rehearse, tmp_path, like):
    cluster = rehearse(like)
    lab = cluster.lab
    empty = lab.cloud()["resources"]
    checks = cluster.create()
    for check in ("pods", "service", "loadbalancer", "volume/disks"):
        assert f"  {check}: ok" in checks
    main, spot = "shop-main-1", "shop-spot-1"
    assert cluster.ready_nodes() == {main: True, spot: True}

    cluster.resize(2)
    assert len(cluster.ready_nodes()) == len(lab.cloud()["instances"]) == 3
    cluster.resize(1)
    assert cluster.ready_nodes() == {main: True, spot: True}
    assert len(lab.cloud()["instances"]) == 2

    (tmp_path / "diary.yaml").write_text(DIARY)
    cluster.kubectl("apply", "-f", str(tmp_path / "diary.yaml"))
    cluster.kubectl("rollout", "status", "statefulset/diary", "--timeout=200s")
    assert cluster.diary() == [spot]
    (machine,) = (name for name, instance in lab.cloud()["instances"].items() if instance["devices"])
    with lab.fault("deny", {"gce": "compute.instances.start", "aws": "ec2:StartInstances"}[like]):  # as long as there is no spot capacity
        lab.moorings("fault", "preempt", machine)
        lab.wait_for("the pod and its disk on the other node", lambda: cluster.diary() == [spot, main], timeout=300)
        assert not lab.cloud()["instances"][machine]["devices"]
    lab.wait_for("the node to be back", lambda: cluster.ready_nodes() == {main: True, spot: True}, timeout=400)

    volume = json.loads(cluster.kubectl("get", "pv", "-o", "json"))["items"][0]["metadata"]["name"]
    done = cluster.moorings("cluster", "delete", "--yes")
    bucket, left = sorted(set(lab.cloud()["resources"]) - set(empty))
    assert re.fullmatch(r"(?:b/|bucket )(.+)", bucket)[1] in done.stdout
    assert volume in left and volume in done.stdout + done.stderr
    lab.wait_for("no machines", lambda: lab.moorings("status", "-o", "name").stdout.split() == ["client"])


def test_the_file_for_metal_creates_a_cluster_that_outlives_a_power_cycle(rehearse):
    cluster = rehearse("metal")
    checks = cluster.create()
    for check in ("pods", "loadbalancer", "volume/local"):
        assert f"  {check}: ok" in checks
    for verb in ("poweroff", "start"):
        cluster.lab.moorings("node", verb, "host-1")
    cluster.lab.wait_for("the API", lambda: cluster.kubectl("get", "--raw", "/readyz"), timeout=120)
    cluster.moorings("cluster", "delete", "--yes", "--delete-data")
    assert cluster.lab.node("host-1", "sh", "-c", "ls -d /opt/moorings /etc/moorings /etc/systemd/system/moorings* 2>&-; true") == ""


def test_the_client_builds_a_bundle_for_the_hosts_although_the_cache_was_empty(rehearse, tmp_path, monkeypatch):
    index = tmp_path / "index"
    index.mkdir()
    for name, wheel in {wheel.name: wheel for wheel in cache_directory().glob("*/*.whl")}.items():
        (index / name).symlink_to(wheel)
    for name, value in {"XDG_CACHE_HOME": tmp_path / "cache", "PIP_NO_INDEX": 1, "PIP_FIND_LINKS": index}.items():
        monkeypatch.setenv(name, str(value))
    cluster = rehearse("gce")
    python = cluster.lab.client("/usr/bin/python3", "-c", "import sysconfig; print(sysconfig.get_python_version())").stdout.strip()
    done = cluster.moorings("cluster", "bundle", "/tmp/bundle", f"--python={python}", f"--glibc={platform.libc_ver()[1]}")
    assert re.search(r"release \S+, \d+ wheels", done.stdout)


def test_the_plan_of_a_pool_spares_a_disk_and_names_a_changed_type(make_lab, tmp_path):
    file = tmp_path / "gce.yaml"
    tree = yaml.safe_load(by_name()["gce"].read_text())
    main = {"name": "main", "roles": ["server", "node"], "zones": ["europe-west4-a"]}
    web = {"name": "web", "count": 2, "zones": ["europe-west4-a", "europe-west4-b"]}

    def write(*pools, **fields):
        file.write_text(yaml.safe_dump(tree | {"machines": tree["machines"] | {"pools": list(pools), **fields}}))

    def attempt(*words):
        return cluster.lab.client("moorings", *words, "-f", str(file), check=False)

    write(main, web)
    cluster = Rehearsal(make_lab(file, like="gce"), file)
    cluster.kubeconfig = cluster.moorings("cluster", "create", "--no-check").stdout.strip()
    (tmp_path / "diary.yaml").write_text(DIARY)
    cluster.kubectl("cordon", "shop-main-1", "shop-web-1")
    cluster.kubectl("apply", "-f", str(tmp_path / "diary.yaml"))
    cluster.kubectl("rollout", "status", "statefulset/diary", "--timeout=200s")
    cluster.kubectl("uncordon", "shop-main-1", "shop-web-1")
    assert cluster.moorings("diff").stdout == ""

    write(main | {"type": "e2-standard-4"}, allowFrom=["198.51.100.0/24"])
    for result in (attempt("diff"), attempt("apply")):
        assert result.returncode == 1
        assert "default/data-diary-0 (shop-web-2 in zone europe-west4-b). --allow-stranding" in result.stdout
        assert re.search(r"machine shop-main-1 +resize: it has the type e2-standard-2", result.stdout)
        assert "you lose: access to SSH and the API from all or part of 203.0.113.0/24" in result.stdout
        assert re.search(r"firewall rule moorings-shop-ssh +sourceRanges differs +live", result.stdout)

    write(main, web | {"count": 1})
    assert "you lose: the machine shop-web-1" in cluster.moorings("apply").stdout
    assert cluster.ready_nodes() == {"shop-main-1": True, "shop-web-2": True}
    assert cluster.diary() == ["shop-web-2"]
    assert "2 of 2 Ready" in attempt("cluster", "status").stdout
    assert cluster.moorings("diff").stdout == ""
    assert "the data of default/data-diary-0" in cluster.moorings("cluster", "delete", "--delete-data", "--dry-run").stdout
    assert re.search(r"(?s)default/data-diary-0 is (pvc-\S+).*disk \1 ", cluster.moorings("cluster", "delete", "--dry-run").stdout)

    (tmp_path / "local.yaml").write_text(LOCAL_VOLUME)
    cluster.kubectl("apply", "-f", str(tmp_path / "local.yaml"))
    refused = attempt("cluster", "delete", "--yes")
    assert refused.returncode == 1
    assert "the data of on-boot-disk (on shop-web-2). --allow-data-loss" in refused.stderr
    assert len(cluster.lab.cloud()["instances"]) == 2
    cluster.moorings("cluster", "delete", "--yes", "--allow-data-loss")
    assert not cluster.lab.cloud()["instances"]

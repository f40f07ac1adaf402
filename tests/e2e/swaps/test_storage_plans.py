"""What the plans of storage swaps and moves say of real data and idle workloads, and what then happens to those."""

import json
import sys

import pytest
import yaml

from moorings_labs import pytest_plugin
from moorings_labs.pytest_plugin import temporary_lab
from moorings_testing import claim

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
CLUSTER = "storage: [{name: ext4, backend: image}]\nlab: {nodes: [{count: 2}]}\n"
HOSTNAME = "kubernetes.io/hostname"
SHARED = ("hostpath", "-p", "shared=true", "-p", "root=../../../shared")


@pytest.fixture(scope="module")
def plans_lab(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield lab


class Site:
    """A namespace, and a class of its name whose volumes are shared directories."""

    def __init__(self, lab, name):
        self.lab = lab
        self.name = name

    def apply(self, *objects):
        self.lab.apply(yaml.safe_dump_all(objects), self.name)

    def kubectl(self, *words):
        return self.lab.kubectl("-n", self.name, *words)

    def claim(self, name, size="32Mi"):
        made = claim(name, storage_class=self.name, size=size)
        del made["metadata"]["namespace"]
        return made

    def swap(self, *words):
        return self.lab.moorings("swap", "storage", self.name, "image", "--allow-local-volumes", *words, check=False, timeout=300)

    def deploy(self, name, size, script):
        """Run a Deployment with a claim of its name, and a script in it."""
        self.apply(self.claim(name, size), scaled("Deployment", name, 1, pod_spec("sleep 3600", name)))
        self.kubectl("rollout", "status", f"deploy/{name}", "--timeout=90s")
        self.kubectl("exec", f"deploy/{name}", "--", "sh", "-c", script)

    def restarts(self):
        return sum(pod["status"]["containerStatuses"][0]["restartCount"] for pod in self.lab.get("pods", "-n", self.name)["items"])


@pytest.fixture
def site(plans_lab):
    made = Site(plans_lab, f"n{next(pytest_plugin.counter)}")
    plans_lab.create_namespace(made.name)
    made.apply(
        {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": made.name}, "provisioner": "example.com/none"}
    )
    plans_lab.moorings("swap", "storage", made.name, *SHARED, "-p", "volumeBindingMode=WaitForFirstConsumer")
    yield made
    plans_lab.delete("namespace", made.name, timeout=90)
    plans_lab.moorings("volume", "forget", "--all", "-A")


def pod_spec(script, claim_name="", **fields):
    mounts = [{"name": "data", "mountPath": "/data"}]
    main = {"name": "main", "image": "moorings.dev/busybox:1", "command": ["sh", "-c", script], "volumeMounts": mounts}
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": claim_name}}] if claim_name else []
    return {"terminationGracePeriodSeconds": 0, "containers": [main], "volumes": volumes, **fields}


def scaled(kind, name, replicas, spec, **fields):
    template = {"metadata": {"labels": {"app": name}}, "spec": spec}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template, **fields}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def test_a_cron_job_and_a_scaled_down_stateful_set_run_after_their_volumes_became_local(site):
    term = {"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": "kv"}}}
    apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    job = {"spec": {"template": {"spec": pod_spec("touch /data/done", "report", restartPolicy="Never", nodeSelector={HOSTNAME: "node-2"})}}}
    site.apply(
        scaled("StatefulSet", "kv", 2, pod_spec("sleep 3600", affinity=apart), volumeClaimTemplates=[site.claim("data")]),
        site.claim("report"),
        {
            "apiVersion": "batch/v1",
            "kind": "CronJob",
            "metadata": {"name": "report"},
            "spec": {"schedule": "0 3 1 1 *", "jobTemplate": job},
        },
    )

    def run_all(name):
        site.kubectl("scale", "sts/kv", "--replicas=2")
        site.kubectl("create", "job", name, "--from=cronjob/report")
        site.kubectl("wait", "--for=condition=Complete", f"job/{name}", "--timeout=90s")
        site.kubectl("wait", "--for=jsonpath={.status.readyReplicas}=2", "sts/kv", "--timeout=90s")

    run_all("before")
    site.kubectl("scale", "sts/kv", "--replicas=0")
    site.kubectl("wait", "--for=delete", "pod/kv-0", "pod/kv-1", "--timeout=90s")
    swapped = site.swap("-o", "json")
    assert swapped.returncode == 0, swapped.stderr
    assert "not yet reported" not in swapped.stderr
    (loss,) = (loss for loss in json.loads(swapped.stdout)["steps"][0]["losses"] if loss["flag"])
    run_all("after")
    actual = {f"data-{name}": f"on {site.lab.get('pod', name, '-n', site.name)['spec']['nodeName']}" for name in ("kv-0", "kv-1")}
    assert {each["name"]: each["detail"] for each in loss["objects"]} == actual | {"report": "on node-2"}


def test_data_is_measured_before_anything_restarts_and_volumes_grow_on_request(site):
    site.deploy("over", "32Mi", "dd if=/dev/zero of=/data/old bs=1M count=50")
    site.deploy("files", "4Mi", "cd /data; seq 1100 | xargs touch")
    site.deploy("tight", "32Mi", "dd if=/dev/zero of=/data/old bs=1M count=24")
    site.kubectl("scale", "deploy/over", "--replicas=0")
    site.kubectl("wait", "--for=delete", "pod", "-l", "app=over", "--timeout=90s")

    refused = site.swap("-o", "json")
    (step,) = json.loads(refused.stdout)["steps"]
    assert (refused.returncode, site.restarts()) == (1, 0)
    assert [refusal.removeprefix(f"{site.name}/") for refusal in step["refusals"]] == [
        "files: its data does not fit: 1,101 files, and inodes for 1,014; --grow-volumes makes it 6Mi",
        "over: its data does not fit: 50.0 MiB of data, and room for 25.3 MiB; --grow-volumes makes it 80Mi",
    ]
    assert [each["name"] for loss in step["losses"] if loss["kind"] == "growth" for each in loss["objects"]] == ["tight"]
    moved = site.lab.moorings("volume", "move", "over", "-n", site.name, "--class", "ext4", "--allow-local-volumes", check=False)
    assert (moved.returncode, "--size 80Mi gives it room" in moved.stderr) == (1, True), moved.stderr
    assert not site.lab.get("volumemoves,pods", "-n", site.name, "-l", "!app")["items"]

    grown = site.swap("--grow-volumes")
    assert (grown.returncode, "free space" in grown.stderr) == (0, False), grown.stderr
    site.kubectl("scale", "deploy/over", "--replicas=1")
    site.kubectl("rollout", "status", "deploy/over", "--timeout=90s")
    for name in ("over", "tight"):
        site.kubectl("exec", f"deploy/{name}", "--", "dd", "if=/dev/zero", "of=/data/new", "bs=1M", "count=4", "conv=fsync")
    site.kubectl("exec", "deploy/files", "--", "sh", "-c", "cd /data; test -e 1100 && seq 1101 1300 | xargs touch")


def test_a_swap_that_fails_names_each_volume_in_a_line(site):
    for name in ("first", "second"):
        site.deploy(name, "32Mi", "dd if=/dev/zero of=/data/old bs=1M count=40")
    options = ["--pool", "btrfs", "--endpoint", "unix://{socket}", "--root", "{root}", "--node-id", "{node}", "--parameter", "poolSize=1Gi"]
    command = json.dumps([sys.executable, "-m", "moorings_core.cli", "csi", *options])
    words = ("swap", "storage", site.name, "external", "-p", "driver=btrfs.csi.moorings.dev", "-p", f"command={command}")
    refused = site.lab.moorings(*words, check=False, timeout=300)
    assert refused.stderr.endswith("--allow-local-volumes accepts that; the swap was rolled back\n"), refused.stderr
    failed = site.lab.moorings(*words, "--allow-local-volumes", check=False, timeout=300)
    heading, first, second, advice = failed.stderr.splitlines()[-4:]
    assert "the room in volumes of btrfs.csi.moorings.dev is unknown" in failed.stderr
    assert heading.endswith("2 volumes did not move:") and advice.endswith("the swap was rolled back"), failed.stderr
    assert first.startswith(f"  {site.name}/first keeps its old volume") and second.startswith(f"  {site.name}/second keeps")

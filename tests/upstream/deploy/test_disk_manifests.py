"""csi/deploy/disks.yaml as a user applies it, with upstream's own sidecars; the cloud is the double `tests.file_disks`."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest
import yaml

from moorings_labs.image import image_archive

from .driver_image import SITE, image
from .test_manifests import MANIFESTS, SIDECARS, UPSTREAM

pytestmark = [pytest.mark.lab, pytest.mark.sidecars, pytest.mark.timeout(400)]
NEEDED = {name: version for name, version in SIDECARS.items() if name != "csi-snapshotter"} | {"csi-attacher": "v4.13.1"}
CLUSTER = """
storage: []
lab:
  profile: fast
  nodes: [{name: server, roles: [server]}, {count: 2, memory: 2Gi}]
"""
CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], storageClassName: moorings-files, resources: {requests: {storage: 1Gi}}}
"""
POD = """
apiVersion: v1
kind: Pod
metadata: {{name: {name}}}
spec:
  terminationGracePeriodSeconds: 0
  nodeSelector: {{kubernetes.io/hostname: {node}}}
  containers:
  - {{name: main, image: "moorings.dev/busybox:1", command: [sleep, "3600"], volumeMounts: [{{name: data, mountPath: /data}}]}}
  volumes: [{{name: data, persistentVolumeClaim: {{claimName: data}}}}]
"""


def archives(directory, site):
    """Write the images that the manifests name; the driver's has the package of the double, too."""
    for name, version in NEEDED.items():
        if not (UPSTREAM / name).exists():
            pytest.fail(f"{name} is not built; `scripts/upstream.sh {name}` builds it")
        made = image_archive.Image((f"registry.k8s.io/sig-storage/{name}:{version}",), (), (f"/{name}",), {name: UPSTREAM / name})
        image_archive.write_archive(directory / f"{name}.tar", made)
        yield directory / f"{name}.tar"
    driver = image("docker.io/library/moorings-csi:1", directory / "driver")
    double = {f"{SITE}/{path.relative_to(site)}": path for path in site.rglob("*") if path.is_file() and "__pycache__" not in path.parts}
    image_archive.write_archive(directory / "driver.tar", replace(driver, files={**driver.files, **double}))
    yield directory / "driver.tar"


def manifests(root):
    """Return the file for the double: its driver finds the disks below root, and makes loop devices where a cloud attaches disks."""
    for document in yaml.safe_load_all((MANIFESTS / "disks.yaml").read_text().replace("gce", "files")):
        if document["kind"] in ("Deployment", "DaemonSet"):
            pod = document["spec"]["template"]["spec"]
            driver = next(each for each in pod["containers"] if each["name"] == "driver")
            driver["args"].append(f"--parameter=root={root}")
            driver["securityContext"] = {"privileged": True}
            for name, path in (("dev", "/dev"), ("cloud", str(root))):
                if name not in {each["name"] for each in pod["volumes"]}:
                    pod["volumes"].append({"name": name, "hostPath": {"path": path}})
                    driver["volumeMounts"].append({"name": name, "mountPath": path})
        if document["kind"] == "Deployment":
            pod["containers"] = [each for each in pod["containers"] if each["name"] != "snapshotter"]
        yield document


def test_the_manifests_run_and_a_disk_is_made_attached_grown_and_moved(installed_file_disks, make_lab, tmp_path):
    root = tmp_path / "cloud"
    root.mkdir()
    (tmp_path / "driver").mkdir()
    lab = make_lab(f"{CLUSTER}  mounts: [{root}]\n")
    for archive in archives(tmp_path, installed_file_disks):
        lab.moorings("load", str(archive))
    lab.apply(yaml.safe_dump_all(manifests(root)), "kube-system")
    for node in ("node-1", "node-2"):
        lab.kubectl("patch", "node", node, "-p", json.dumps({"spec": {"providerID": f"files:///z1/{node}"}}))
    for node in ("node-1", "node-2"):
        lab.wait_for(f"the driver on {node}", lambda n=node: lab.get("csinode", n)["spec"].get("drivers"), timeout=120)
    lab.apply(CLAIM + "---" + POD.format(name="first", node="node-1"))
    lab.wait_ready("first", timeout=120)
    made = lab.get("pv", lab.get("pvc", "data")["spec"]["volumeName"])
    assert made["metadata"]["annotations"]["pv.kubernetes.io/provisioned-by"] == "files.csi.moorings.dev"
    lab.exec("first", "sh", "-c", "echo kept > /data/file && sync")
    lab.kubectl("patch", "pvc", "data", "-p", json.dumps({"spec": {"resources": {"requests": {"storage": "2Gi"}}}}))
    lab.wait_for("the resizer", lambda: lab.get("pv", made["metadata"]["name"])["spec"]["capacity"]["storage"] == "2Gi", timeout=60)
    lab.kubectl("delete", "pod", "first")
    lab.apply(POD.format(name="second", node="node-2"))
    lab.wait_ready("second", timeout=120)
    assert lab.exec("second", "cat", "/data/file").stdout == "kept\n"
    assert int(lab.exec("second", "sh", "-c", "df -m /data | tail -n 1 | awk '{print $2}'").stdout) > 1800
    lab.kubectl("delete", "pod/second", "pvc/data")
    lab.kubectl("wait", "--for=delete", f"pv/{made['metadata']['name']}", "--timeout=60s", timeout=70)
    assert not list((root / "data").iterdir())
    pods = lab.get("pods", "-n", "kube-system")["items"]
    restarts = [each["restartCount"] for pod in pods if "files" in pod["metadata"]["name"] for each in pod["status"]["containerStatuses"]]
    assert restarts == [0] * 6, "drivers and sidecars ran through"

"""A lab with upstream's Kubernetes, Rancher's local-path-provisioner, and of the chart only the controller of moves."""

from __future__ import annotations

import json
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from moorings_labs.cluster import Cluster, run
from moorings_labs.image.image_archive import Image, write_archive
from moorings_labs.pytest_plugin import temporary_lab
from tests.support import upstream_versions
from tests.upstream.deploy.images import CHART, UPSTREAM, chart_image, require

LOCAL_PATH = ("docker.io/rancher/local-path-provisioner:v0.0.37", "docker.io/library/busybox:latest")
VALUES = {"cni": {"enabled": False}, "moves": {"enabled": True, "nodeSelector": {"kubernetes.io/hostname": "node-1"}}}


@dataclass(frozen=True, slots=True)
class MovingCluster(Cluster):
    directory: Path = Path()

    def helm(self, *words, check=True):
        command = [str(UPSTREAM / "helm"), f"--kubeconfig={self.kubeconfig}", *words]
        return run(command, check=check, timeout=400, env={"HOME": str(self.directory)})

    def release(self, name, chart, namespace, values, check=True):
        file = self.directory / f"{name}.json"
        file.write_text(json.dumps(values))
        flags = ("--install", "--create-namespace", f"--namespace={namespace}", f"--values={file}", "--wait", "--timeout=5m")
        return self.helm("upgrade", name, str(chart), *flags, check=check)

    def give(self, image):
        archive = self.directory / "image.tar"
        write_archive(archive, image)
        self.moorings("image", "load", str(archive), timeout=600)

    def command(self, *words, check=True):
        """Run `moorings WORDS` as a user without a lab would."""
        done = self.moorings(*words, check=False, timeout=600)
        assert not (check and done.returncode), done.stdout + done.stderr
        return done

    def volume_of(self, claim, namespace):
        return self.get("pv", self.get("pvc", claim, "-n", namespace)["spec"]["volumeName"])

    def scale_controller(self, replicas):
        self.kubectl("scale", "deployment/moorings-moves", "-n", "moorings", f"--replicas={replicas}")
        self.wait_for("the controller", lambda: len(self.get("pods", "-n", "moorings", "-l", "!job-name")["items"]) == replicas, 120)

    def leftovers(self, namespace):
        """Return what moves have created and not removed."""
        kinds = "pods,pvc,serviceaccounts,roles,rolebindings,validatingadmissionpolicies,validatingadmissionpolicybindings"
        return self.kubectl(
            "get", kinds, "-n", namespace, "-l", "storage.moorings.dev/move", "-o=jsonpath={.items[*].metadata.name}"
        ).stdout.split()


@contextmanager
def start(request, directory, version, storage=(), disk="4Gi"):
    require("helm", "local-path-provisioner")
    image = chart_image()
    nodes = [{"name": "server", "roles": ["server"]}, {"count": 2, "disk": disk, "memory": "4Gi"}]
    classes = [{"name": "image", "backend": "image"}, *storage]
    file = {"storage": classes, "lab": {"profile": "default", "kubernetes": upstream_versions.section(version), "nodes": nodes}}
    with temporary_lab(file, request, flags=["--wait", "300"]) as lab:
        cluster = MovingCluster(lab.name, directory)
        cluster.moorings("image", "load", str(image), timeout=600)
        cluster.give(Image(LOCAL_PATH, files={"usr/bin/local-path-provisioner": UPSTREAM / "local-path-provisioner"}))
        values = {"storageClass": {"defaultClass": True}, "nodeSelector": {"kubernetes.io/hostname": "node-1"}}
        cluster.release("local-path", UPSTREAM / "local-path-provisioner-chart", "local-path-storage", values)
        cluster.release("moorings", CHART, "moorings", VALUES)
        yield cluster

"""Bitnami's Sealed Secrets: what kubeseal encrypts for the cluster becomes a Secret there."""

import base64
import json

import pytest

from moorings_labs.cluster import run
from moorings_labs.image.image_archive import Image

pytestmark = pytest.mark.lab
IMAGE = "docker.io/bitnami/sealed-secrets-controller:0.39.1"


def test_a_sealed_secret_is_unsealed(lab, namespace, program, load, install):
    controller = program("sealed-secrets")
    load(Image((IMAGE,), files={"usr/local/bin/controller": controller}))
    install("sealed-secrets", controller.with_name("sealed-secrets-chart"), "sealed", {"fullnameOverride": "sealed-secrets-controller"})
    secret = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "login", "namespace": namespace},
        "stringData": {"password": "kept"},
    }
    kubeseal = [str(program("kubeseal")), "--kubeconfig", str(lab.kubeconfig), "--controller-namespace", "sealed"]
    sealed = run(kubeseal, stdin=json.dumps(secret)).stdout
    assert "kept" not in sealed
    lab.apply(sealed, namespace)
    found = lab.wait_for("the Secret", lambda: lab.get("secret", "login", "-n", namespace))
    assert base64.b64decode(found["data"]["password"]) == b"kept"
    lab.kubectl("wait", "--for=condition=Synced", "sealedsecret/login", "-n", namespace, "--timeout=30s")

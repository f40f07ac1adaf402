"""Secrets of CSI drivers as classes name them."""

import pytest

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.ports.objects import Key

CLAIM = {"metadata": {"name": "data", "namespace": "team", "uid": "u1", "annotations": {"example.com/key": "red"}}}


def parameters(name="", namespace="", kind="node-publish"):
    found = {f"csi.storage.k8s.io/{kind}-secret-name": name, f"csi.storage.k8s.io/{kind}-secret-namespace": namespace}
    return {k: v for k, v in found.items() if v}


@pytest.mark.parametrize(
    ("name", "namespace", "secret"),
    [
        ("", "", None),
        ("fixed", "storage", Key("storage", "fixed")),
        ("${pvc.name}-key", "${pvc.namespace}", Key("team", "data-key")),
        ("${pv.name}", "of-${pv.name}", Key("of-pvc-u1", "pvc-u1")),
        ("${pvc.namespace}.${pvc.annotations['example.com/key']}", "storage", Key("storage", "team.red")),
    ],
)
def test_secret_templates_are_resolved(name, namespace, secret):
    assert csi_secrets.of_claim("node-publish", parameters(name, namespace), CLAIM) == secret


@pytest.mark.parametrize(
    ("name", "namespace", "problem"),
    [
        ("alone", "", "only one of name and namespace"),
        ("", "alone", "only one of name and namespace"),
        ("${pvc.nothing}", "storage", r"\$\{pvc.nothing\}"),
        ("fixed", "${pvc.name}", r"\$\{pvc.name\}"),
        ("Not A Name", "storage", "not a valid Secret name"),
        ("fixed", "a.b", "not a valid Secret name"),
    ],
)
def test_invalid_secret_parameters_are_rejected(name, namespace, problem):
    with pytest.raises(ValueError, match=problem):
        csi_secrets.of_claim("node-publish", parameters(name, namespace), CLAIM)


def test_snapshot_secrets_have_their_own_template_variables():
    words = {"volumesnapshotcontent.name": "c", "volumesnapshot.name": "s", "volumesnapshot.namespace": "team"}
    given = parameters("${volumesnapshot.name}", "${volumesnapshot.namespace}", "snapshotter")
    assert csi_secrets.reference("snapshotter", given, words) == Key("team", "s")


def test_the_deletion_secret_is_recorded_in_annotations():
    secret = Key("storage", "fixed")
    made = {"metadata": {"annotations": csi_secrets.deletion_annotations("PersistentVolume", secret)}, "spec": {}}
    assert csi_secrets.for_deletion("PersistentVolume", made) == secret
    assert csi_secrets.for_deletion("VolumeSnapshotContent", made) is None
    made["spec"]["csi"] = {"nodeStageSecretRef": {"name": "stage", "namespace": "storage"}}
    assert set(csi_secrets.secrets_of_volume(made)) == {secret, Key("storage", "stage")}

"""From `encrypted: true` in the cluster file to CSI's secret references, and from a Secret to a passphrase."""

import base64

import pytest

from moorings_core.base.component_helpers import class_secrets
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.config import parameter_types
from moorings_core.kubernetes.api.bootstrap import storage_objects
from moorings_core.kubernetes.csi_sidecars import class_parameters
from moorings_core.kubernetes.kubelet.csi import secrets
from moorings_core.ports.cluster import StorageConfig
from moorings_core.ports.errors import BadRequest, NotFound
from moorings_core.ports.objects import Key
from moorings_csi import encryption
from moorings_csi.disks import luks_volumes
from moorings_csi.errors import InvalidRequest

STAGE = "csi.storage.k8s.io/node-stage-secret-"


def storage_class(backend, **parameters):
    return storage_objects(StorageConfig("fast", backend, parameters=parameters))[0][1]


@pytest.mark.parametrize("backend", ["lvm", "image", "gce", "libvirt"])
def test_an_encrypted_class_names_the_default_secret_and_says_how_to_create_it(backend):
    made = storage_class(backend, encrypted=True)
    parameters = made["parameters"]
    class_parameters.check(parameters)
    assert class_parameters.for_driver(parameters) == {"encrypted": "true"}
    assert (parameters[f"{STAGE}namespace"], parameters[f"{STAGE}name"]) == ("kube-system", "volume-encryption")
    advice = class_secrets.missing_secret_advice(Key("kube-system", "volume-encryption"), made)
    assert advice.endswith("kubectl create secret generic volume-encryption -n kube-system --from-file=encryptionPassphrase=FILE")


def test_a_class_that_is_not_encrypted_names_no_secret():
    made = storage_class("image", encrypted=False, encryptionSecret="a/b")
    assert (made["parameters"], made["metadata"]) == ({"encrypted": "false"}, {"name": "fast"})


@pytest.mark.parametrize("entry", [{"encrypted": True, "class": {"thin": True}}, {"class": {"thin": True, "encrypted": True}}])
def test_the_parameter_class_does_not_turn_encryption_off(entry):
    parameters = storage_class("lvm", encryptionSecret="${pvc.namespace}/key", **entry)["parameters"]
    assert (parameters["encrypted"], parameters[f"{STAGE}namespace"]) == ("true", "${pvc.namespace}")


def test_encrypted_of_aws_stays_that_of_ebs():
    assert storage_class("aws", encrypted=True)["parameters"] == {"encrypted": "true"}
    assert f"{STAGE}name" in storage_class("aws", luks=True)["parameters"]
    request = csi.CreateVolumeRequest(parameters={"encrypted": "true"})
    assert luks_volumes.take_parameters(request, luks_volumes.switch_of("aws")) == {}
    request.parameters["luks"] = "true"
    assert luks_volumes.take_parameters(request, luks_volumes.switch_of("aws")) == {"luks": "argon2id"}
    assert dict(request.parameters) == {"encrypted": "true"}


@pytest.mark.parametrize("value", ["hunter2", "a/b/c", "/b", "A/b", {"a": "b"}])
def test_what_is_no_name_of_a_secret_is_refused_without_repeating_it(value):
    assert parameter_types.secret_name(value) == "expected NAMESPACE/NAME of a Secret, such as kube-system/storage"
    assert parameter_types.secret_name("${pvc.namespace}/${pvc.annotations['a.b/c']}") == ""


@pytest.mark.parametrize("parameters", [{"encrypted": "yes"}, {"encrypted": "true", "keyDerivation": "none"}])
def test_a_misspelled_setting_does_not_mean_unencrypted(parameters):
    with pytest.raises(InvalidRequest):
        encryption.requested(parameters)


@pytest.mark.parametrize("saved", ["two words ", "two words \n", "\ufefftwo words \r\n"])
def test_a_passphrase_from_a_file_is_the_one_that_was_typed(saved):
    assert encryption.passphrase({"encryptionPassphrase": saved}) == "two words "


async def test_a_secret_that_is_missing_or_binary_is_named(api):
    secret = Key("default", "key")
    with pytest.raises(NotFound, match='"key" not found in namespace default'):
        await secrets.read(api.client, secret)
    data = {"encryptionPassphrase": base64.b64encode(b"\xfe\xff").decode()}
    await api.create({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "key", "namespace": "default"}, "data": data})
    with pytest.raises(BadRequest, match="encryptionPassphrase of Secret default/key is not UTF-8"):
        await secrets.read(api.client, secret)

"""Registry credentials for an image. Source of the cases: upstream's pkg/credentialprovider/keyring_test.go."""

import base64
import json

import pytest

from moorings_core.kubernetes.kubelet.image_pull_secrets import entries, matching
from moorings_core.ports.runtime import Credentials

ME = Credentials("me", "a:b")


def encoded(value):
    return base64.b64encode(value.encode()).decode()


def secret(kind, key, content):
    return {"type": f"kubernetes.io/{kind}", "data": {key: encoded(json.dumps(content))}}


@pytest.mark.parametrize("entry", [{"auth": encoded("me:a:b")}, {"username": "me", "password": "a:b"}])
def test_both_kinds_of_secrets_are_read(entry):
    assert entries(secret("dockerconfigjson", ".dockerconfigjson", {"auths": {"r.example": entry}})) == {"r.example": ME}
    assert entries(secret("dockercfg", ".dockercfg", {"r.example": entry})) == {"r.example": ME}


def test_a_secret_of_another_kind_has_none_and_one_with_other_text_is_an_error():
    assert entries({"type": "Opaque", "data": {".dockerconfigjson": encoded("{}")}}) == {}
    with pytest.raises(ValueError, match="Expecting"):
        entries({"type": "kubernetes.io/dockercfg", "data": {".dockercfg": encoded("no")}})


@pytest.mark.parametrize(
    ("registry", "image", "fits"),
    [
        ("r.example", "r.example/a/b:1", True),
        ("https://r.example/v1/", "r.example/a/b@sha256:0", True),
        ("r.example/a", "r.example/a/b", True),
        ("r.example/c", "r.example/a/b", False),
        ("*.example", "r.example/a", True),
        ("*.example", "s.r.example/a", False),
        ("r.example", "r.example:5000/a:1", False),
        ("r.example:5000", "r.example:5000/a:1", True),
        ("localhost", "localhost/a", True),
        ("https://index.docker.io/v1/", "nginx", True),
        ("https://index.docker.io/v1/", "someone/nginx:1", True),
        ("https://index.docker.io/v1/", "r.example/nginx:1", False),
    ],
)
def test_credentials_are_for_the_images_of_their_registry(registry, image, fits):
    assert matching(image, [{registry: ME}]) == ([ME] if fits else [])


def test_those_of_a_path_come_before_those_of_the_registry():
    other = Credentials("other", "")
    assert matching("r.example/a/b", [{"r.example": other}, {"r.example/a": ME}]) == [ME, other]


@pytest.mark.security(17)
def test_a_password_is_not_in_what_is_logged():
    assert "a:b" not in repr(ME)

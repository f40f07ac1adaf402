"""The Gateway API's definitions against the files of upstream's module."""

import json

import pytest
import yaml
from tests.unit.scheme.module_cache import module

from moorings_gateway.crds import generate
from moorings_gateway.crds.definitions import FACTS, definitions
from moorings_gateway.resources import GROUP


def undescribed(value):
    """A property named `description` is a schema, never a string."""
    if isinstance(value, dict):
        return {key: undescribed(item) for key, item in value.items() if not (key == "description" and isinstance(item, str))}
    return [undescribed(item) for item in value] if isinstance(value, list) else value


@pytest.mark.parametrize("channel", ["standard", "experimental"])
@pytest.mark.full_setup
def test_definitions_are_upstream_s_without_descriptions(channel):
    folder = module(f"{generate.MODULE}@{generate.VERSION}") / "config/crd" / channel
    documents = [each for file in sorted(folder.glob(f"{GROUP}_*.yaml")) for each in yaml.load_all(file.read_text(), yaml.CSafeLoader)]
    theirs = [each for each in documents if each and each["kind"] == "CustomResourceDefinition"]
    assert definitions(channel) == [undescribed({key: each[key] for key in each.keys() - {"status"}}) for each in theirs]


def test_the_ten_are_whole_and_name_their_release():
    found = definitions()
    assert len(found) == 10
    assert '"$ref"' not in json.dumps(found)
    for definition in found:
        annotations = definition["metadata"]["annotations"]
        assert annotations["gateway.networking.k8s.io/bundle-version"] == generate.VERSION
        assert annotations["gateway.networking.k8s.io/channel"] == "standard"
        assert "api-approved.kubernetes.io" in annotations


def test_a_change_to_one_version_leaves_the_others_alone():
    routes = next(each for each in definitions() if each["spec"]["names"]["kind"] == "HTTPRoute")
    first, second = (version["schema"]["openAPIV3Schema"] for version in routes["spec"]["versions"])
    first["properties"].clear()
    assert second["properties"]


def test_repeated_schemas_are_stored_once():
    assert FACTS.stat().st_size < len(json.dumps(definitions() + definitions("experimental"), separators=(",", ":"))) / 2


@pytest.mark.parametrize("kept", [{"properties": {"description": {"type": "string"}}}, {"default": {"description": "none"}}])
def test_only_descriptions_of_schemas_are_dropped(tmp_path, kept):
    versions = [{"schema": {"openAPIV3Schema": kept | {"description": "dropped"}}}]
    (tmp_path / f"{GROUP}_one.yaml").write_text(json.dumps({"kind": "CustomResourceDefinition", "spec": {"versions": versions}}))
    assert generate.facts(tmp_path)["definitions"][0]["spec"]["versions"] == [{"schema": {"openAPIV3Schema": kept}}]

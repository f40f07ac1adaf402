"""docs/reference/configuration.md is what scripts/cluster_file_reference.py generates, and the defaults that it states are the parser's."""

import re
import runpy
from pathlib import Path

import pytest
import yaml

from moorings_core.config.cluster_file import load_text

ROOT = Path(__file__).parents[2]
SCRIPT = runpy.run_path(str(ROOT / "scripts/cluster_file_reference.py"))
PAGE = (ROOT / "docs/reference/configuration.md").read_text(encoding="utf-8")
DESCRIPTIONS = SCRIPT["read_descriptions"]()
SMALLEST_FILES = {
    "server.oidc": "server: {oidc: [{issuer: 'https://id.example', clientID: a}]}",
    "server.clusterBackups": "server: {clusterBackups: {to: /backups}}",
    "storage": "storage: [{name: a}, {name: b, backend: hostpath, default: true}]",
    "lab": "lab: {nodes: [{prefix: a}]}",
    "machines.hosts": "machines: {hosts: [{address: a}, {address: b, roles: [server]}]}",
    "machines.pools": "{cloud: {backend: libvirt}, machines: {pools: [{name: a}, {name: b, roles: [server]}]}}",
}


def test_the_page_is_current():
    assert PAGE.splitlines() == SCRIPT["page"]().splitlines(), "docs/reference/configuration.md is stale: run `make cli-reference`"


def test_the_example_is_a_valid_file():
    assert load_text(re.search(r"```yaml\n(.*?)```", PAGE, re.DOTALL)[1]).network.backend == "routed"


def test_no_description_outlives_its_field():
    assert [path for path, description in DESCRIPTIONS.items() if description.text not in PAGE] == []


def test_a_new_field_needs_a_description():
    schema = {"properties": {"colour": {"type": "string"}}}
    with pytest.raises(ValueError, match=r"network\.colour has no description"):
        list(SCRIPT["field_rows"]("network", schema, DESCRIPTIONS))


@pytest.mark.parametrize("path", [path for path, description in DESCRIPTIONS.items() if description.default.startswith("`")])
def test_writing_a_stated_default_changes_nothing(path):
    smallest = next((text for prefix, text in SMALLEST_FILES.items() if path.startswith(prefix)), "{}")
    section = tree = yaml.safe_load(smallest)
    *parents, field = path.split(".")
    for parent in parents:
        section = section[parent.removesuffix("[]")][0] if parent.endswith("[]") else section.setdefault(parent, {})
    section[field] = yaml.safe_load(DESCRIPTIONS[path].default.strip("`"))
    assert load_text(yaml.safe_dump(tree)) == load_text(smallest)

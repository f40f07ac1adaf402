"""The lint rules for accessors and constants fail when they should, and only then."""

import pytest
from tests.gates import style

from moorings_core.ports import objects

CHAINS = {
    'pod["metadata"]["name"]': "name_of",
    'pod["metadata"]["namespace"]': "namespace_of",
    'pod["metadata"].get("namespace", "")': "namespace_of",
    'pod["metadata"]["uid"]': "uid_of",
    'pod["metadata"]["resourceVersion"]': "resource_version_of",
    'pod["metadata"].get("labels", {})': "labels_of",
    'pod["metadata"].get("annotations") or {}': "annotations_of",
    'pod["metadata"].get("finalizers") or []': "finalizers_of",
    'None or pod["metadata"].get("ownerReferences") or ()': "owner_references_of",
    'pod.get("spec") or {}': "spec_of",
    'pod.get("status") or {}': "status_of",
}
FIELDS = ("name", "namespace", "uid", "resourceVersion", "labels", "annotations", "finalizers", "ownerReferences")


@pytest.mark.parametrize(("chain", "accessor"), CHAINS.items())
def test_a_chain_is_refused_for_the_accessor_that_reads_the_same_field(chain, accessor):
    assert list(style.violations(f"\nprint({chain})")) == [(2, f"use {accessor} of moorings_core.ports.objects")]
    pod = {"metadata": {field: object() for field in FIELDS}, "spec": object(), "status": object()}
    assert getattr(objects, accessor)(pod) is eval(chain)


@pytest.mark.parametrize("line", ["TTL, _PERIOD = 60, 1", "TTL = PERIOD = 60", "class Phase: OLD, NEW = range(2)"])
def test_several_constants_on_one_line_are_refused(line):
    assert list(style.violations(line)) == [(1, "define one constant per line")]


@pytest.mark.parametrize(
    "line",
    ['pod["metadata"]["name"] = name', 'name = pod["metadata"]["name"]  # hot path', "old, new = pair", "TABLE[KEY] = 1", "PORTS = 1, 2"],
)
def test_other_lines_pass(line):
    assert list(style.violations(line)) == []


def test_the_program_fails_with_the_place(tmp_path, monkeypatch):
    file = tmp_path / "cni/moorings_cni/new.py"
    file.parent.mkdir(parents=True)
    file.write_text("""print(f"pod {pod['metadata']['name']}")""")
    monkeypatch.chdir(tmp_path)
    with pytest.raises(SystemExit, match=r"^cni/moorings_cni/new\.py:1: use name_of"):
        style.main()

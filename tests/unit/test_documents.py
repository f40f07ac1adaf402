"""The documents name tests, pages and fields that exist, and every parameter has its line."""

import re
import subprocess
from pathlib import Path

import pytest

from moorings_core.config.backends import installed
from moorings_core.config.json_schema import SECTIONS, schema
from moorings_core.config.parameters import declaration

ROOT = Path(__file__).parents[2]
DOCUMENTS = [ROOT / name for name in ("README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "CHANGELOG.md", "SECURITY.md")] + [
    path for folder in ("docs", "cni", "csi", "proxy", "cloud") for path in (ROOT / folder).glob("*.md")
]
LINK = re.compile(r"\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)")
NAMED = re.compile(r"`(test_\w+)(\.\.\.|\.py)?`")


@pytest.mark.parametrize("readme", ["cloud/README.md", "cni/README.md", "csi/README.md", "proxy/README.md"])
def test_every_test_that_a_readme_names_is_there(readme):
    files = [*(ROOT / "tests").rglob("*.py"), *(ROOT / "testing").rglob("*.py")]
    known = {file.stem for file in files} | {name for file in files for name in re.findall(r"def (test_\w+)", file.read_text())}
    named = NAMED.findall((ROOT / readme).read_text())
    missing = [name for name, more in named if name not in known and not (more == "..." and any(k.startswith(name) for k in known))]
    assert len(named) > 10 and not missing


@pytest.mark.parametrize("document", DOCUMENTS, ids=lambda path: str(path.relative_to(ROOT)))
def test_links_lead_to_files_and_headings(document):
    broken = []
    for target, heading in LINK.findall(document.read_text()):
        file = (document.parent / target).resolve() if target else document
        if not file.exists() or (heading and heading not in anchors(file)):
            broken.append(f"{target}#{heading}")
    assert broken == []


def anchors(page):
    """Return the anchors of a page's headings as GitHub makes them."""
    titles = re.findall(r"^#+ (.+)$", page.read_text(), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


def test_every_field_of_the_cluster_file_is_documented():
    page = "".join(
        (ROOT / "docs" / name).read_text() for name in ("configuration.md", "simulated-nodes.md", "topologies.md", "lab-links.md")
    )
    assert [field for field in fields(schema()) if f"`{field}`" not in page and f".{field}`" not in page] == []


def fields(tree):
    """Yield the names of the fields of a JSON Schema that hold values, but those of parameters."""
    for name, below in tree.get("properties", {}).items():
        if name not in ("apiVersion", "kind", "metadata", "parameters"):
            inner = list(fields(below.get("items", below)))
            yield from inner or [name]


def test_every_parameter_of_the_built_in_backends_is_documented():
    pages = "".join(page.read_text() for page in (ROOT / "docs").glob("*.md"))
    named = {
        each.name for port in SECTIONS.values() for name in installed(port) if (own := declaration(port, name)) for each in own.parameters
    }
    assert sorted(name for name in named if f"`{name}`" not in pages and f".{name}`" not in pages) == []


def test_files_that_documents_name_exist():
    command = ["git", "-c", f"safe.directory={ROOT}", "ls-files"]  # root may run the tests in a user's clone
    tracked = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout.split()
    tracked += ["failure.txt", "doctor.txt"]  # in the folder of a failed test
    names = {(document.name, name) for document in DOCUMENTS for name in re.findall(r"`([\w/]+\.(?:py|pl|sh|txt))`", document.read_text())}
    assert [found for found in sorted(names) if not any(f"/{path}".endswith(f"/{found[1]}") for path in tracked)] == []

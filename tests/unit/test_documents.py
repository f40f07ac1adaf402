"""The documents name tests, pages and fields that exist, and every parameter has its line."""

import re
import subprocess
from pathlib import Path

import pytest

from moorings_core.config.backends import installed
from moorings_core.config.json_schema import SECTIONS, schema
from moorings_core.config.parameters import declaration

ROOT = Path(__file__).parents[2]
PAGES = sorted((ROOT / "docs").rglob("*.md"))
DOCUMENTS = [*sorted(ROOT.glob("*.md")), *PAGES, *(ROOT / package / "README.md" for package in ("cni", "csi", "proxy", "cloud"))]
GIT = ["git", "-c", f"safe.directory={ROOT}"]  # root may run the tests in a user's clone
LINK = re.compile(r"\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)")
FOLDERS = ("tutorials", "guides", "reference", "design")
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


def test_pages_and_headings_that_the_source_names_exist():
    """Docstrings also cite other projects' docs/. A page is ours if it is in one of our folders, or has the name of one of our pages."""
    stems = "|".join(page.stem for page in PAGES)
    pattern = rf"docs/(({'|'.join(FOLDERS)})/[a-z0-9-]+|{stems})\.md(#[a-z0-9-]+)?"
    mentions = subprocess.check_output([*GIT, "grep", "-ohIE", pattern, "--", ":!*.json"], cwd=ROOT, text=True).split()
    broken = []
    for mention in sorted(set(mentions)):
        path, _, heading = mention.partition("#")
        if not (ROOT / path).exists() or (heading and heading not in anchors(ROOT / path)):
            broken.append(mention)
    assert mentions and broken == []


def test_every_page_is_in_a_folder_and_in_the_index():
    index = ROOT / "docs/README.md"
    listed = {index.parent / target for target, _ in LINK.findall(index.read_text())}
    assert [page for page in PAGES if page != index and page not in listed] == []
    assert {page.parent.name for page in PAGES if page != index} == set(FOLDERS)


def anchors(page):
    """Return the anchors of a page's headings as GitHub makes them."""
    titles = re.findall(r"^#+ (.+)$", page.read_text(), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


def test_every_field_of_the_cluster_file_is_documented():
    page = "".join(page.read_text() for page in PAGES if page.stem in ("configuration", "simulated-nodes", "topologies", "lab-links"))
    assert [field for field in fields(schema()) if f"`{field}`" not in page and f".{field}`" not in page] == []


def fields(tree):
    """Yield the names of the fields of a JSON Schema that hold values, but those of parameters."""
    for name, below in tree.get("properties", {}).items():
        if name not in ("apiVersion", "kind", "metadata", "parameters"):
            inner = list(fields(below.get("items", below)))
            yield from inner or [name]


def test_every_parameter_of_the_built_in_backends_is_documented():
    pages = "".join(page.read_text() for page in PAGES)
    named = {
        each.name for port in SECTIONS.values() for name in installed(port) if (own := declaration(port, name)) for each in own.parameters
    }
    assert sorted(name for name in named if f"`{name}`" not in pages and f".{name}`" not in pages) == []


def test_files_that_documents_name_exist():
    tracked = subprocess.run([*GIT, "ls-files"], cwd=ROOT, capture_output=True, text=True, check=True).stdout.split()
    tracked += ["failure.txt", "doctor.txt"]  # in the folder of a failed test
    tracked.append("/boot/firmware/cmdline.txt")  # of Raspberry Pi OS
    names = {(document.name, name) for document in DOCUMENTS for name in re.findall(r"`([\w/]+\.(?:py|pl|sh|txt))`", document.read_text())}
    assert [found for found in sorted(names) if not any(f"/{path}".endswith(f"/{found[1]}") for path in tracked)] == []

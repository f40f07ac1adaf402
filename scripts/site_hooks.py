"""Makes a site of the pages that are written for the repository, including those outside of docs/.

README.md becomes the home page, and the manual's index gives the navigation. A link to a source file becomes its path, because the
site has no copy of the source. Source: MkDocs' developer guide, "Plugins" (events), and its setting `hooks`.
"""

from __future__ import annotations

import os
import re
import tomllib
from pathlib import Path
from typing import Any

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[1]
DOCS = ROOT / "docs"
INDEX = DOCS / "README.md"
HOME = ROOT / "README.md"
PROJECT = {
    "Changelog": "CHANGELOG.md",
    "Architecture": "ARCHITECTURE.md",
    "Contributing": "CONTRIBUTING.md",
    "Security policy": "SECURITY.md",
    "The package cni": "cni/README.md",
    "The package proxy": "proxy/README.md",
    "The package csi": "csi/README.md",
    "The package cloud": "cloud/README.md",
}
MOVED = {
    HOME: "index.md",
    INDEX: "contents.md",
    **{ROOT / file: f"project/{file.removesuffix('/README.md').removesuffix('.md').lower()}.md" for file in PROJECT.values()},
}
"""The place in the site of each page that does not keep its path below docs/"""
SEARCH_WEIGHTS = {"guides/": 2.0, "design/": 0.5, "reference/python-": 0.3}
"""By the beginning of a page's path: most readers look for a task"""
LINK = re.compile(r"\[(?P<text>[^\]]*)\]\((?!https?:)(?P<path>[^)#\s]+)(?P<anchor>#[^)]*)?\)")
HEADING = re.compile(r"(?P<marks>##+) (?P<title>.+)")


def on_config(config: MkDocsConfig) -> None:
    """Set the navigation, and the version in the title."""
    package = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    config.site_name = f"{package['name']} {package['version']}"
    project = [{title: MOVED[ROOT / file]} for title, file in PROJECT.items()]
    home = [{"Overview": MOVED[HOME]}, {"Contents": MOVED[INDEX]}]
    config.nav = [{"Home": home}, *_sections(INDEX.read_text()), {"Project": project}]


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Add the moved pages."""
    files.remove(files.src_uris[INDEX.name])
    for source, place in MOVED.items():
        files.append(File.generated(config, place, abs_src_path=str(source)))


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    """Return a page with links that lead to the places in the site. Raises PluginError for a link to a missing file."""
    for prefix, weight in SEARCH_WEIGHTS.items():
        if page.file.src_uri.startswith(prefix):
            page.meta["search"] = {"boost": weight}
    source = Path(page.file.abs_src_path)
    return LINK.sub(lambda link: _link_in_site(link, source), markdown)


def _sections(index: str) -> list[dict[str, Any]]:
    """Each heading of the index is a section, with the pages that its list links to."""
    sections: list[dict[str, Any]] = []
    open_sections = [sections]
    for line in index.splitlines():
        if heading := HEADING.fullmatch(line):
            del open_sections[len(heading["marks"]) - 1 :]
            entries: list[dict[str, Any]] = []
            open_sections[-1].append({heading["title"]: entries})
            open_sections.append(entries)
        elif line.startswith("- ["):
            open_sections[-1].extend(_entry(link["path"]) for link in LINK.finditer(line) if not link["path"].startswith("../"))
    return sections


def _entry(path: str) -> dict[str, Any]:
    first_line = (DOCS / path).read_text().partition("\n")[0]
    return {first_line.removeprefix("# "): path}


def _link_in_site(link: re.Match[str], source: Path) -> str:
    target = (source.parent / link["path"]).resolve()
    if not target.exists():
        raise PluginError(f"{source.relative_to(ROOT)} links to {link['path']}, which does not exist")
    if target not in MOVED and not target.is_relative_to(DOCS):
        path = target.relative_to(ROOT)
        return f"`{path}`" if link["text"].strip("`").endswith(path.name) else f"{link['text']} (`{path}`)"
    relative = os.path.relpath(_place(target), _place(source).parent)
    return f"[{link['text']}]({relative}{link['anchor'] or ''})"


def _place(file: Path) -> Path:
    return Path(MOVED.get(file) or file.relative_to(DOCS))

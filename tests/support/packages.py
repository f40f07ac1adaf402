"""Packages of others, as an installer would put them into a directory on Python's path."""

import contextlib
import sys
from collections.abc import Iterator
from pathlib import Path

from moorings_core.base import entry_points as registry

EXTENDING = Path(__file__).parents[2] / "docs/guides/extending.md"


def install(site: Path, name: str, text: str, entry_points: str) -> None:
    """Install a package that is one module. entry_points: the text of its entry_points.txt."""
    metadata = site / f"{name}-1.0.dist-info"
    metadata.mkdir(parents=True)
    (site / f"{name}.py").write_text(text)
    (metadata / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {name}\nVersion: 1.0\n")
    (metadata / "entry_points.txt").write_text(entry_points)


def install_example_addon(site: Path) -> None:
    """Install the addon `kernels` of docs/guides/extending.md, with the entry points that stand there."""
    page = EXTENDING.read_text()
    tables = page.split("```toml\n")[2].split("```")[0]
    entry_points = tables.replace('[project.entry-points."', "[").replace('"]', "]").replace('"', "")
    install(site, "kernels", page.split("```python\n")[1].split("```")[0], entry_points)


@contextlib.contextmanager
def importable(site: Path) -> Iterator[None]:
    """Let this process find the packages in a directory."""
    names = {path.stem for path in site.glob("*.py")}
    sys.path.insert(0, str(site))
    _forget_entry_points()
    try:
        yield
    finally:
        sys.path.remove(str(site))
        for name in names:
            sys.modules.pop(name, None)
        _forget_entry_points()


def _forget_entry_points() -> None:
    registry._all.cache_clear()
    registry.entry_points.cache_clear()

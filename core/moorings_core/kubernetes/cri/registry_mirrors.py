"""Registry mirrors for containerd: a hosts.toml for each registry, which it reads at every pull. Source: containerd's docs/hosts.md."""

import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from moorings_core.base import atomic_files

MARK = "# Written by moorings from kubelet.registryMirrors of the cluster file.\n"
FILE = "hosts.toml"


def hosts_file(mirrors: Sequence[str]) -> str:
    """Return a file by which mirrors are tried in order, and then the registry itself. Pure."""
    return MARK + "".join(f'[host.{json.dumps(url)}]\n  capabilities = ["pull", "resolve"]\n' for url in dict.fromkeys(mirrors))


def configure(directory: str, mirrors: Mapping[str, Sequence[str]]) -> str:
    """Bring containerd's registry config_path, "" for none, to the mirrors; return why not all are used, "" where they are. Blocks."""
    if not directory:
        return "the runtime names no registry config_path: set it in containerd's configuration" if mirrors else ""
    try:
        foreign = _apply(Path(directory), mirrors)
    except OSError as error:
        return str(error)
    return f"{', '.join(foreign)} was not written by moorings and is left unchanged" if foreign else ""


def _apply(directory: Path, mirrors: Mapping[str, Sequence[str]]) -> list[str]:
    """Write the files and remove those that are no longer wanted; return the files that are an administrator's, and stay."""
    present = {file.parent.name: file.read_text(errors="replace") for file in directory.glob(f"*/{FILE}")}
    foreign = {registry for registry, text in present.items() if not text.startswith(MARK)}
    wanted = {registry: hosts_file(urls) for registry, urls in mirrors.items() if urls}
    for registry in present.keys() - foreign - wanted.keys():
        (directory / registry / FILE).unlink(missing_ok=True)
        with suppress(OSError):  # it holds other files; an empty one would hide the later directories of config_path
            (directory / registry).rmdir()
    for registry in wanted.keys() - foreign:
        if present.get(registry) != wanted[registry]:
            (directory / registry).mkdir(parents=True, exist_ok=True)
            atomic_files.write(directory / registry / FILE, wanted[registry].encode())
    return [str(directory / registry / FILE) for registry in sorted(foreign & wanted.keys())]

"""Installation of the CNI plugin: executables and the configuration list, each written atomically.

The list comes last and only when the server can serve, since its presence is what makes the runtime report NetworkReady.
"""

import errno
import json
import os
import re
import sys
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from moorings_core.base import atomic_files
from moorings_core.ports.network import CNI_NETWORK
from moorings_core.ports.node import NodeContext

from . import meta_plugins

CONFIG_NAME = "10-moorings.conflist"
FIRST_CONFIG_NAME = "00-0-moorings.conflist"
CONFIG_NAMES = (CONFIG_NAME, FIRST_CONFIG_NAME)
HOLD_CONFIG_NAME = "00-0-0-moorings-hold.conflist"
"""See `pod_hold`"""
CAPABILITIES = ("portMappings", "bandwidth", "ipRanges", "dns", "ips", "mac")
PLUGIN = "moorings-cni"
IPAM = "moorings-ipam"
LOOPBACK = "loopback"
SIGNATURE = b"the network server of this node is not running"
"""In the client of every release, in every language"""
MAX_SCRIPT = 1 << 18
STATIC_CLIENT = Path(__file__).with_name("client.static")
"""client.c, compiled. Only the container image has it: there the host's interpreters are unknown"""
STATIC_PATH_BYTES = 1024


def executables(directory: Path, socket: Path, spool: Path) -> None:
    """Install the client under its own name, as an IPAM plugin and as `loopback` unless the host has one. Raises OSError."""
    spool.mkdir(parents=True, exist_ok=True)
    directory.mkdir(parents=True, exist_ok=True)
    text = client(socket, spool)
    for name in (PLUGIN, IPAM, LOOPBACK):
        path = directory / name
        if name != LOOPBACK or not os.path.lexists(path) or own_script(path) or _is_empty(path):
            write(path, text, 0o755)


def _is_empty(path: Path) -> bool:
    """What a power cut leaves of a file that was not synced; no pod starts with such a plugin."""
    return not path.is_symlink() and path.is_file() and not path.stat().st_size


def own_script(path: Path) -> str:
    """Return the text of an installed client; "" if the file is missing or another program's."""
    if path.is_symlink() or not path.is_file() or path.stat().st_size > MAX_SCRIPT:
        return ""
    content = path.read_bytes()
    return content.decode(errors="replace") if SIGNATURE in content else ""


def installed_socket(directory: Path) -> Path | None:
    """Return the socket that the installed plugin calls, if there is one."""
    match = re.search(r"""['"](/[^'"]*/cni\.sock)['"]""", own_script(directory / PLUGIN))
    return Path(match[1]) if match else None


def directories(context: NodeContext, parameters: Mapping[str, Any]) -> tuple[Path, Path]:
    """Return the runtime's directories of configurations and of plugins."""
    return context.cni or (
        Path(parameters.get("confDir") or context.root / "cni/conf.d"),
        Path(parameters.get("binDir") or context.root / "cni/bin"),
    )


def configuration(directory: Path, chained: Sequence[Mapping[str, Any]] = (), *, first: bool = False) -> None:
    """Install the configuration list. first: ahead of other plugins' lists, from now on. Raises OSError."""
    directory.mkdir(parents=True, exist_ok=True)
    if first or is_first(directory):
        write(directory / FIRST_CONFIG_NAME, conflist(chained), 0o644)
        (directory / CONFIG_NAME).unlink(missing_ok=True)
    else:
        write(directory / CONFIG_NAME, conflist(chained), 0o644)


def is_first(directory: Path) -> bool:
    """Whether the node was shared with another plugin, whose list and links may still be there."""
    return (directory / FIRST_CONFIG_NAME).exists()


def remove_configuration(directory: Path) -> None:
    """Remove the configuration list: the runtime takes another plugin's, or reports NetworkReady false."""
    for name in CONFIG_NAMES:
        (directory / name).unlink(missing_ok=True)


def foreign_configuration(directory: Path) -> Path | None:
    """Return the file that a runtime takes if ours is gone: the first by name. Source: go-cni, loadFromConfDir."""
    own = (*CONFIG_NAMES, HOLD_CONFIG_NAME)
    paths = (path for path in directory.glob("*") if path.suffix in (".conf", ".conflist", ".json") and path.name not in own)
    return min(paths, default=None)


def shadowing_problem(directory: Path) -> str:
    """Return why the runtime does not call our plugin although its list is installed; "" if it does."""
    foreign = foreign_configuration(directory)
    own = next((name for name in sorted(CONFIG_NAMES) if (directory / name).exists()), "")
    if foreign is None or not foreign.name < own or meta_plugins.delegates_to(foreign, PLUGIN, CNI_NETWORK, [own]):
        return ""
    return f"new pods get another CNI plugin, because {foreign} sorts before {own}: remove that file, or set network.backend: external"


def absent_plugins(directory: Path, names: Iterable[str]) -> list[str]:
    """Return the names for which no other project's program is installed."""
    return [name for name in names if not os.access(directory / name, os.X_OK) or own_script(directory / name)]


def conflist(chained: Sequence[Mapping[str, Any]] = ()) -> str:
    """Return the configuration list. cniVersions is for runtimes of CNI 1.1; older ones do not know it and take cniVersion.

    A runtime picks the newest version without asking the plugins (libcni, ConfListFromBytes), so a chain stays at 1.0.0.
    """
    capabilities = dict.fromkeys(CAPABILITIES, True)
    if any(entry["type"] == "bandwidth" for entry in chained):  # it fails on a link that has a qdisc already
        del capabilities["bandwidth"]
    plugin = {"type": PLUGIN, "capabilities": capabilities}
    versions = ["0.4.0", "1.0.0"] if chained else ["0.4.0", "1.0.0", "1.1.0"]
    body = {"cniVersion": "1.0.0", "cniVersions": versions, "name": CNI_NETWORK, "plugins": [plugin, *chained]}
    return json.dumps(body, indent=2) + "\n"


def client(socket: Path, spool: Path) -> str | bytes:
    """Return the static client where it is installed, else a script. Raises OSError."""
    if not STATIC_CLIENT.exists():
        return script(socket, spool)
    program = STATIC_CLIENT.read_bytes()
    for placeholder, path in ((b"@SOCKET@", socket), (b"@SPOOL@", spool)):
        quoted = b'"%s"' % bytes(path.absolute())
        if len(quoted) >= STATIC_PATH_BYTES:
            raise OSError(errno.ENAMETOOLONG, os.strerror(errno.ENAMETOOLONG), str(path))
        program = program.replace(placeholder.ljust(STATIC_PATH_BYTES, b"\0"), quoted.ljust(STATIC_PATH_BYTES, b"\0"))
    return program


def script(socket: Path, spool: Path, perl: str | None = None) -> str:
    """Return the client with its shebang: in Perl where there is one, else in Python. perl: its path, "" for none."""
    perl = find_perl() if perl is None else perl
    text = (Path(__file__).parent / ("client.pl" if perl else "client.py")).read_text()
    # What is for readers is left out: it is parsed at every start.
    text = re.sub(r"^#.*\n" if perl else r'^ *"""(?s:.*?)"""\n', "", text, flags=re.MULTILINE)
    quote = "'" if perl else '"'
    text = text.replace("@SOCKET@", _literal(socket, quote)).replace("@SPOOL@", _literal(spool, quote))
    return f"#!{perl or f'{interpreter()} -IS'}\n{text}"


def find_perl() -> str:
    """Return a Perl's path, which Debian's essential packages have; "" without."""
    return next((path for path in ("/usr/bin/perl", "/bin/perl") if os.access(path, os.X_OK)), "")


def interpreter() -> str:
    """Return a real Python 3.9 or later, absolute: the system's, which starts fastest, or the one that runs this.

    Never a shim such as pyenv's: it costs 140 ms a call.
    """
    for minor in range(20, 8, -1):
        found = f"/usr/bin/python3.{minor}"
        if os.access(found, os.X_OK):
            return os.path.realpath(found)
    return os.path.realpath(sys.executable)


def write(path: Path, text: str | bytes, mode: int) -> None:
    """Replace a file atomically and durably unless it has that text already."""
    content = text.encode() if isinstance(text, str) else text
    if path.is_file() and path.read_bytes() == content and path.stat().st_mode & 0o777 == mode:
        return
    with atomic_files.replacing(path, mode) as file:
        os.fchmod(file.fileno(), mode)  # whatever the umask
        file.write(content)


def _literal(path: Path, quote: str) -> str:
    return str(path.absolute()).replace("\\", "\\\\").replace(quote, f"\\{quote}")

"""What a bare machine gets from outside: its host key, users, units and start-up script. It sees the directory at PLACE.

The machine runs set-up.sh at every boot. What belongs to the first boot only is marked as done on its own disk.
"""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

from moorings_core.base import atomic_files, programs
from moorings_labs.layout import Layout

PLACE = "/run/lab/seed"
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
GUEST = Path(__file__).with_name("guest")
OPTIONAL_PROGRAMS = ("etcd", "etcdctl", "haproxy", "bird", "birdc")
"""A host would get them from apt, which a closed lab can't reach"""
USER_NAME = re.compile(r"[a-z_][a-z0-9._-]{0,31}")
UNIT = "[Unit]\nAfter={after}\n[Service]\n{service}\n[Install]\nWantedBy=multi-user.target\n"
SSHD_CONFIG = f"""\
Include /etc/ssh/sshd_config.d/*.conf
HostKey /etc/ssh/ssh_host_ed25519_key
AuthorizedKeysFile .ssh/authorized_keys {PLACE}/keys/%u
PasswordAuthentication no
KbdInteractiveAuthentication no
Subsystem sftp internal-sftp
"""
SET_UP = f"""\
mkdir -p /run/systemd/system /run/sshd /run/lock /etc/systemd/system/multi-user.target.wants
if [ ! -e /var/lib/lab-first-boot ]; then
    cp -R --remove-destination {PLACE}/root/. /
    for unit in {PLACE}/units/*[!@].service; do [ ! -e "$unit" ] || ln -sf "$unit" /etc/systemd/system/multi-user.target.wants/; done
    [ ! -e {PLACE}/units/ssh.service ] || id sshd >/dev/null 2>&1 || useradd --system -d /run/sshd -s /usr/sbin/nologin sshd
    touch /var/lib/lab-first-boot
fi
sh -e {PLACE}/users.sh
[ ! -e {PLACE}/boot.sh ] || sh -e {PLACE}/boot.sh
"""
USERS = f"""\
for file in {PLACE}/keys/*; do
    [ -e "$file" ] || continue
    user=${{file##*/}}
    id "$user" >/dev/null 2>&1 || useradd -m -N -s /bin/bash "$user"
    usermod -p '*' "$user"  # sshd without PAM refuses an account that is locked by "!"
    echo "$user ALL=(ALL) NOPASSWD:ALL" > "/etc/sudoers.d/lab-$(echo "$user" | tr . _)"
done
"""


def directory(layout: Layout, name: str) -> Path:
    """Return a machine's seed."""
    return layout.node_root(name) / "seed"


def add_file(layout: Layout, name: str, path: str, content: str, mode: int = 0o644) -> None:
    """Give a machine a file at its first boot."""
    _write(directory(layout, name) / "root" / path.lstrip("/"), content, mode)


def add_unit(layout: Layout, name: str, unit: str, content: str) -> None:
    """Give a machine a unit, as a package does."""
    _write(directory(layout, name) / "units" / unit, content)


def set_boot_script(layout: Layout, name: str, script: str) -> None:
    """Have a machine run a script at each boot, before its services start."""
    _write(directory(layout, name) / "boot.sh", script)


def host_key(layout: Layout, name: str) -> str:
    """Return a machine's public host key, "TYPE BASE64"; the first call creates it."""
    return key_pair(directory(layout, name) / "root/etc/ssh/ssh_host_ed25519_key")


def key_pair(private: Path) -> str:
    """Create an SSH key unless it exists, and return its public part."""
    from cryptography.hazmat.primitives import serialization
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

    public = private.with_suffix(".pub")
    if not public.exists():
        key = Ed25519PrivateKey.generate()
        secret = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.OpenSSH, serialization.NoEncryption())
        _write(private, secret.decode(), 0o600)
        _write(public, key.public_key().public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH).decode() + "\n")
    return public.read_text().strip()


def set_users(layout: Layout, name: str, keys: Mapping[str, Sequence[str]]) -> bool:
    """Let these users log in and use sudo, and no others; return whether that changed. Names that Linux refuses are left out."""
    folder = directory(layout, name) / "keys"
    wanted = {user: "".join(f"{key}\n" for key in lines) for user, lines in keys.items() if USER_NAME.fullmatch(user)}
    present = {file.name: file.read_text() for file in folder.glob("[!.]*")}
    for user in present.keys() - wanted.keys():
        (folder / user).unlink()
    for user, text in wanted.items():
        if present.get(user) != text:
            _write(folder / user, text)
    return present != wanted


def apply_users(entry: Sequence[str]) -> None:
    """Create new users on a machine that runs. entry: see `node_namespaces.enter`."""
    programs.run([*entry, "sh", "-e", f"{PLACE}/users.sh"], env={"PATH": PATH}, timeout=60)


def set_startup_script(layout: Layout, name: str, script: str, *, once: bool = False) -> None:
    """Have a machine run a script as root, at each boot or only at its first."""
    guard = "[ ! -e /var/lib/lab-script-done ] || exit 0\ntouch /var/lib/lab-script-done\n" if once else ""
    _write(directory(layout, name) / "startup.sh", f"{guard}exec {PLACE}/startup-script\n")
    _write(directory(layout, name) / "startup-script", script if script.startswith("#!") else f"#!/bin/bash\n{script}", 0o700)


def write_client(layout: Layout, name: str) -> None:
    """Complete the seed of a machine without services."""
    seed = directory(layout, name)
    python = "/usr/bin/python3" if os.path.exists("/usr/bin/python3") else sys.executable  # users can't read a venv in /root
    _write(seed / "control", f"#!{python} -IS\n{(GUEST / 'control.py').read_text()}", 0o755)
    for module in GUEST.glob("*.py"):  # a host does not see a moorings that is installed in /opt/moorings
        _write(seed / "guest" / module.name, module.read_text())
    _write(seed / "set-up.sh", SET_UP)
    _write(seed / "users.sh", USERS)
    (seed / "root").mkdir(exist_ok=True, mode=0o755)


def write_host(layout: Layout, name: str, containerd: str, variables: Mapping[str, str]) -> None:
    """Complete the seed of a host. containerd: its configuration. variables: those of every login, kept by sudo."""
    write_client(layout, name)
    host_key(layout, name)
    seed = directory(layout, name)
    sshd = Path(programs.find("sshd") or "/usr/sbin/sshd").resolve()
    helpers = {"SshdSessionPath": sshd.with_name("sshd-session"), "SshdAuthPath": sshd.with_name("sshd-auth")}
    settings = "".join(f'{key} "{path}"\n' for key, path in helpers.items() if path.exists())
    environment = " ".join(f"{key}={value}" for key, value in variables.items())
    add_file(layout, name, "/etc/ssh/sshd_config", f"{SSHD_CONFIG}{settings}SetEnv {environment}\n")
    sudoers = (
        f'Defaults env_reset, secure_path="{PATH}", env_keep+="{" ".join(variables)}"\nroot ALL=(ALL:ALL) ALL\n@includedir /etc/sudoers.d\n'
    )
    add_file(layout, name, "/etc/sudoers", sudoers, 0o440)
    add_file(layout, name, "/etc/sudoers.d/README", "", 0o440)
    add_file(layout, name, "/etc/containerd/config.toml", containerd)
    for program in OPTIONAL_PROGRAMS:
        if (path := programs.find(program)) and os.path.dirname(path) not in PATH.split(":"):
            add_file(layout, name, f"/usr/local/bin/{program}", f'#!/bin/sh\nexec {shlex.quote(os.path.realpath(path))} "$@"\n', 0o755)
    for program in ("systemctl", "journalctl"):
        add_file(layout, name, f"/usr/bin/{program}", (seed / "control").read_text(), 0o755)
    units = {
        "ssh": ("", f'ExecStart="{sshd}" -D -e -f /etc/ssh/sshd_config\nRestart=on-failure\nKillMode=process'),
        "containerd": ("", f"ExecStart={programs.find('containerd')} --log-level warn\nRestart=always\nKillMode=process"),
        "startup-script": (
            "ssh.service",
            f"Type=oneshot\nExecStart=/bin/sh -c '[ ! -e {PLACE}/startup.sh ] || sh {PLACE}/startup.sh'",
        ),
    }
    for unit, (after, service) in units.items():
        _write(seed / "units" / f"{unit}.service", UNIT.format(after=after, service=service))


def _write(file: Path, content: str, mode: int = 0o644) -> None:
    """Users of the machine read the seed, whatever the caller's umask."""
    for parent in reversed(file.parents):
        if not parent.exists():
            parent.mkdir(exist_ok=True)
            parent.chmod(0o755)
    if not file.exists() or file.read_text() != content:
        atomic_files.write(file, content.encode(), mode)
        file.chmod(mode)

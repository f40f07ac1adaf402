"""What provisioners tell cloud-init, and what they read back from a machine. Pure, and without any private key.

Sources: cloud-init's module reference (users and groups, write files, scripts per boot) and its tools/write-ssh-key-fingerprints.
"""

import json
import re
from collections.abc import Mapping, Sequence

BEGIN = "-----BEGIN SSH HOST KEY KEYS-----"
END = "-----END SSH HOST KEY KEYS-----"
HOST_KEY = re.compile(r"(?:ssh-ed25519|ssh-rsa|ecdsa-sha2-nistp\d+) AAAA[A-Za-z0-9+/]+=*(?= |$)")


def cloud_config(hostname: str, user: str, public_key: str, device: str, files: Sequence[Mapping[str, str]] = ()) -> dict[str, object]:
    """Return the configuration of a machine with one user, who may use sudo. It writes its public host keys to a device at every boot.

    cloud-init's own copy of them is printed at the first boot only, and a console starts empty at each.
    """
    account = {"name": user, "shell": "/bin/bash", "sudo": "ALL=(ALL) NOPASSWD:ALL", "ssh_authorized_keys": [public_key.strip()]}
    content = f"#!/bin/sh\nprintf '\\n%s\\n%s\\n%s\\n' '{BEGIN}' \"$(cat /etc/ssh/ssh_host_*_key.pub)\" '{END}' > {device}\nsync\n"
    script = {"path": "/var/lib/cloud/scripts/per-boot/moorings-host-keys", "permissions": "0755", "content": content}
    return {"hostname": hostname, "manage_etc_hosts": "localhost", "users": [account], "ssh_pwauth": False, "write_files": [script, *files]}


def user_data(configuration: Mapping[str, object]) -> str:
    """Return a cloud-config file. It is written as JSON, which is YAML in which every value stays text."""
    return f"#cloud-config\n{json.dumps(configuration, indent=1, ensure_ascii=False)}\n"


def host_keys(console: str) -> list[str]:
    """Return the keys of the last complete block as "TYPE BASE64". Lines may have a prefix, and other output between them."""
    before, end, _ = console.rpartition(END)
    _, begin, block = before.rpartition(BEGIN)
    matches = map(HOST_KEY.search, block.splitlines()) if begin and end else ()
    return [match[0] for match in matches if match]

"""What cloud-init does in a new machine, so that it becomes a node. Pure.

Source: cloudinit.readthedocs.io, NoCloud: a file system labelled "cidata" with the files meta-data and user-data.
"""

import base64
import json
from collections.abc import Mapping
from shlex import quote
from typing import Any

from moorings_cloud.cloud_init import user_data
from moorings_core.ports.cloud import MachineRequest

from .iso9660 import image

LABEL = "cidata"
AGENT = "/opt/moorings/bin/moorings"
CREDENTIALS = "/etc/moorings"
PROGRAM = "/usr/local/sbin/moorings-node"
SERVICE = "moorings-agent.service"
UNIT = f"""[Unit]
Description=moorings agent
Wants=network-online.target
After=network-online.target containerd.service
# A machine is a node for as long as it has its seed.
ConditionPathExists=/dev/disk/by-label/{LABEL}
StartLimitIntervalSec=0
[Service]
ExecStart={PROGRAM}
Restart=always
RestartSec=1
[Install]
WantedBy=multi-user.target
"""


def seed(request: MachineRequest, instance: str, agent: str, more: Mapping[str, Any]) -> bytes:
    """Return the image of a machine's seed.

    instance: another one than before lets cloud-init do everything again. agent: the path of `moorings` in the machine. more: cloud-config
    of the user, whose commands run before the agent starts.
    """
    return image_of(request.name, instance, merged(more, cloud_config(request, agent)))


def image_of(name: str, instance: str, configuration: Mapping[str, Any]) -> bytes:
    """Return a seed with a cloud-config."""
    meta = {"instance-id": instance, "local-hostname": name}
    return image(LABEL, {"meta-data": json.dumps(meta).encode(), "user-data": user_data(configuration).encode()})


def cloud_config(request: MachineRequest, agent: str) -> dict[str, Any]:
    """Return what makes a node of a machine."""
    files = [
        {"path": f"{CREDENTIALS}/{name}", "permissions": "0600", "encoding": "b64", "content": base64.b64encode(data).decode()}
        for name, data in sorted(request.credentials.items())
    ]
    files.append({"path": PROGRAM, "permissions": "0755", "content": start_script(request, agent)})
    files.append({"path": f"/etc/systemd/system/{SERVICE}", "permissions": "0644", "content": UNIT})
    # --no-block: a unit that waits for the end of cloud-init would wait for itself.
    commands = [["systemctl", "daemon-reload"], ["systemctl", "enable", SERVICE], ["systemctl", "restart", "--no-block", SERVICE]]
    return {"hostname": request.name, "write_files": files, "runcmd": commands}


def start_script(request: MachineRequest, agent: str) -> str:
    """Return what starts the agent. Its address is the one from which the server is reached."""
    words = [agent, "agent", "--credentials", CREDENTIALS, "--node-name", request.name]
    words += [word for name, value in sorted(request.labels.items()) for word in ("--label", f"{name}={value}")]
    find = f"ip -o route get {quote(request.server)} | sed -n 's/.* src \\([^ ]*\\).*/\\1/p'"
    return f'#!/bin/sh\naddress=$({find})\n[ -n "$address" ] || exit 1\nexec {" ".join(map(quote, words))} --node-ip "$address"\n'


def merged(first: Mapping[str, Any], second: Mapping[str, Any]) -> dict[str, Any]:
    """Return both; lists that both have follow each other, and of other values the second one's holds."""
    found = {**first, **second}
    for name in first.keys() & second.keys():
        if isinstance(first[name], list) and isinstance(second[name], list):
            found[name] = [*first[name], *second[name]]
    return found

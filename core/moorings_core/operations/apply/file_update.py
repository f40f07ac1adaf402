"""Stores the parts of a cluster file that no swap owns."""

from __future__ import annotations

from moorings_core.api.config_passwords import write_passwords
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.config import with_storage
from moorings_core.config.passwords import extract_passwords, insert_passwords
from moorings_core.ports.client import Client
from moorings_core.restarts.settings import OF_AGENTS, OF_SERVERS, config_of, is_within
from moorings_core.swaps import stored_file
from moorings_core.swaps.choice import PATHS, Section

OWN = (*OF_SERVERS, *OF_AGENTS)


async def store_file(client: Client, text: str) -> None:
    """Store a file, but leave every port as the cluster has it at that moment. Raises ApiError."""
    shown, passwords = extract_passwords(text)
    own = {key: password for key, password in passwords.items() if is_within(key, OWN)}

    def edit(stored: str) -> str:
        # The file keeps passwords only while there are agents that read them nowhere else.
        return _with_ports_of(stored, insert_passwords(shown, own) if extract_passwords(stored)[1] else shown)

    if own:
        await write_passwords(client, own)
    await stored_file.edit_file(client, edit)
    await stored_file.remove_passwords(client, [key for key in await read_passwords(client) if is_within(key, OWN) and key not in own])


def _with_ports_of(stored: str, text: str) -> str:
    for section in (Section(port) for port in PATHS if port != "storage"):
        if section.read(text) != section.read(stored):
            text = section.write(text, section.read(stored))
    classes = config_of(stored).storage
    return text if config_of(text).storage == classes else with_storage(text, classes)

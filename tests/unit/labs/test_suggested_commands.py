"""A command that an error suggests names the lab. Otherwise it fails, or acts on the default lab's node of the same name."""

import re
from pathlib import Path

import pytest

import moorings_labs
from moorings_labs import program_restart
from moorings_labs.lab import LabTimeout
from moorings_labs.layout import Layout
from moorings_labs.node import node_processes

NODE_WITHOUT_LAB = re.compile(r"moorings (?:logs|node \w+|fault heal) \{[\w.]+\}(?![/{]| --name)")


async def test_a_failed_restart_points_to_the_logs_of_its_own_lab(monkeypatch):
    monkeypatch.setattr(node_processes, "program_of", lambda *_: 0)
    with pytest.raises(LabTimeout, match=r"Next: moorings logs tour/node-1$"):
        await program_restart.restart(Layout("tour", 1), "node-1", "agent", 0.01)


def test_no_message_names_a_node_or_fault_without_its_lab():
    sources = Path(moorings_labs.__file__).parent.rglob("*.py")
    assert [(file.name, command) for file in sources for command in NODE_WITHOUT_LAB.findall(file.read_text())] == []

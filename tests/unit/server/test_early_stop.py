"""A server that gets SIGTERM at the moment when it becomes ready, with the rest of its start still to do."""

import sys

import pytest

from moorings_core.base import patience

pytestmark = pytest.mark.slow
SERVER = """
import signal, sys
from pathlib import Path
from moorings_core.processes.server import main

start, close = main.ApiServer.start, main.ApiServer.close

async def start_and_signal(server, host, port):
    bound = await start(server, host, 0)
    signal.raise_signal(signal.SIGTERM)
    return bound

async def close_and_tell(server):
    await close(server)
    print("closed")

main.ApiServer.start, main.ApiServer.close = start_and_signal, close_and_tell
main.reexec = lambda: sys.exit("restarted")
{changes}
main.run_server(Path("cluster.yaml"), Path("data").absolute(), "192.0.2.1", "127.0.0.1")
"""
FAILING_TRIAL = """
def refuse(*arguments):
    raise ValueError("wrong settings")

main.AppliedSettings.is_trial = True
main.components = refuse
"""


def run_server(directory, changes=""):
    (directory / "cluster.yaml").write_text("server: {run: [api]}")
    return patience.run([sys.executable, "-c", SERVER.format(changes=changes)], 60, cwd=directory)


def test_it_closes_its_store_and_exits(tmp_path):
    ended = run_server(tmp_path)
    assert ended.returncode == 0, ended.stderr
    assert "closed" in ended.stdout.splitlines()


def test_it_does_not_start_again_when_its_new_settings_then_fail(tmp_path):
    ended = run_server(tmp_path, FAILING_TRIAL)
    assert ended.returncode == 0, ended.stderr
    assert "wrong settings" in (tmp_path / "data" / "applied-settings.yaml").read_text()

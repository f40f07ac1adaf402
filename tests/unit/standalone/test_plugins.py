"""The programs that the chart's CNI installs on a host: the static client, and the plugin that holds new pods back."""

import asyncio
import json
import subprocess
from pathlib import Path

import pytest

from moorings_cni import install, pod_hold
from moorings_cni.server import parse

FLANNEL = {"name": "cbr0", "cniVersion": "0.3.1", "plugins": [{"type": "flannel"}, {"type": "portmap"}]}


async def call(program, command):
    variables = {"CNI_COMMAND": command, "CNI_CONTAINERID": "a/b", "CNI_IFNAME": "eth0", "OTHER": "1"}
    return await asyncio.to_thread(subprocess.run, [program], env=variables, input=b"{}" * 100_000, capture_output=True, timeout=30)


@pytest.mark.slow
@pytest.mark.full_setup
async def test_the_static_client_forwards_calls_and_spools_a_del(tmp_path, monkeypatch):
    monkeypatch.setattr(install, "STATIC_CLIENT", tmp_path / "client.static")
    subprocess.run(["clang", "-Os", "-o", install.STATIC_CLIENT, Path(install.__file__).with_name("client.c")], check=True)
    socket = tmp_path / "cni.sock"
    install.executables(tmp_path / "bin", socket, tmp_path / "spool")
    program = tmp_path / "bin" / install.PLUGIN
    assert program.read_bytes().startswith(b"\x7fELF")
    assert install.installed_socket(tmp_path / "bin") == socket

    refused = await call(program, "ADD")
    assert (refused.returncode, json.loads(refused.stdout)["code"]) == (1, 11)
    assert (await call(program, "DEL")).returncode == 0
    request = ({"CNI_COMMAND": "DEL", "CNI_CONTAINERID": "a/b", "CNI_IFNAME": "eth0"}, b"{}" * 100_000)
    assert parse((tmp_path / "spool/a_b.eth0").read_bytes()) == request

    async def echo(reader, writer):
        writer.write(b"7" + await reader.read())
        await writer.drain()
        writer.close()

    async with await asyncio.start_unix_server(echo, socket):
        answer = await call(program, "DEL")
    assert (answer.returncode, parse(answer.stdout)) == (7, request)


async def test_a_hold_refuses_add_and_leaves_del_to_the_plugins_in_use(tmp_path, monkeypatch):
    monkeypatch.setattr(pod_hold, "SETTLE_SECONDS", 0)
    conf_dir, bin_dir = tmp_path / "conf", tmp_path / "bin"
    conf_dir.mkdir()
    bin_dir.mkdir()
    flannel = conf_dir / "10-flannel.conflist"
    flannel.write_text(json.dumps(FLANNEL))
    async with pod_hold.held(conf_dir, bin_dir, tmp_path):
        install.configuration(conf_dir, first=True)
        assert json.loads(min(conf_dir.iterdir()).read_text()) == FLANNEL | {"plugins": [{"type": "moorings-hold"}, *FLANNEL["plugins"]]}
        assert install.foreign_configuration(conf_dir) == flannel
        assert "changing its CNI plugin" in json.loads((await call(bin_dir / "moorings-hold", "ADD")).stdout)["msg"]
        assert (await call(bin_dir / "moorings-hold", "DEL")).returncode == 0
    assert min(conf_dir.iterdir()).name == install.FIRST_CONFIG_NAME
    assert list(bin_dir.iterdir()) == []

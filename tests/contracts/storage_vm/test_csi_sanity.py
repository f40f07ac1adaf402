"""Upstream's csi-sanity on lvm and nfs."""

import asyncio
import json
import os
import re
import subprocess

import pytest

from tests.e2e.storage.test_csi_sanity import program

from .host import ENCRYPTED, MIB, SECRETS, THIN


async def sanity(driver, access, parameters):
    (driver.root / "parameters.yaml").write_text(json.dumps(parameters))
    (driver.root / "secrets.yaml").write_text(json.dumps({"NodeStageVolumeSecret": SECRETS}))
    options = {
        "endpoint": f"unix://{driver.socket}",
        "testvolumeaccesstype": access,
        "testvolumesize": 8 * MIB,
        "testvolumeexpandsize": 16 * MIB,
        "testvolumeparameters": driver.root / "parameters.yaml",
        "secrets": driver.root / "secrets.yaml",
        "mountdir": driver.root / "mount",
        "stagingdir": driver.root / "staging",
    }
    command = [program(), "-ginkgo.no-color", "-ginkgo.fail-fast", *(f"-csi.{name}={value}" for name, value in options.items())]
    result = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout[-6000:]
    print("csi-sanity", driver.pool, access, parameters, re.search(r"\d+ Passed.*", result.stdout)[0])
    assert driver.leftovers() == driver.stored() == []


@pytest.mark.parametrize(("access", "kind"), [("mount", {}), ("block", THIN | ENCRYPTED)], ids=["thick", "thin-encrypted"])
async def test_lvm(host, drivers, access, kind):
    host.make_group()
    await sanity(await drivers("lvm", f"volumeGroup={host.group}"), access, kind)
    assert set(host.logical_volumes()) <= {"moorings_thin"}


async def test_nfs(export, drivers):
    before = {*os.listdir(export), ".moorings"}
    await sanity(await drivers("nfs"), "mount", {"server": "127.0.0.1", "path": "/"})
    assert set(os.listdir(export)) == before

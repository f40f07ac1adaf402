"""`cluster create` installs another package's backend, and the program that it declares, from an apt repository on the host."""

import pytest

from .metal import metal

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]
DECLARATION = """
from moorings_core.ports.needs import Need
from moorings_core.ports.parameters import Declaration, Parameter
from moorings_core.ports.shapes import Text

NEEDS = [Need("foghorn", ["foghorn"], ["foghorn-bin"]), Need("sounds", packages=["foghorn-data"])]
HORN = Declaration([Parameter("signal", "text", "what it sounds", shape=Text())], needs=NEEDS, implementation="horn_backend")
"""
BACKEND = """
import subprocess
from moorings_core.ports.node import NodeContext

def create(context, parameters):
    if isinstance(context, NodeContext):
        subprocess.run(["foghorn", parameters["signal"]], check=True)
"""
PACKAGE = {
    "horn.py": DECLARATION,
    "horn_backend.py": BACKEND,
    "horn-1.dist-info/METADATA": "Metadata-Version: 2.1\nName: horn\nVersion: 1\n",
    "horn-1.dist-info/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
    "horn-1.dist-info/entry_points.txt": "[moorings.backends]\naddon.horn = horn:HORN\n",
}
REPOSITORY = r"""
mkdir -p /srv/apt/foghorn-bin/usr/bin /srv/apt/lists/partial /srv/apt/cache/archives/partial /srv/apt/none; cd /srv/apt
printf '#!/bin/sh\necho "$1" > /run/sounded\n' > foghorn-bin/usr/bin/foghorn; chmod +x foghorn-bin/usr/bin/foghorn
for name in foghorn-bin foghorn-data; do
  mkdir -p $name/DEBIAN
  printf 'Package: %s\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: test\n' $name > $name/DEBIAN/control
  dpkg-deb --build $name
  cat $name/DEBIAN/control >> Packages
  printf 'Filename: ./%s.deb\nSize: %s\nSHA256: %.64s\n\n' $name $(stat -c %s $name.deb) "$(sha256sum $name.deb)" >> Packages
done
echo 'deb [trusted=yes] file:/srv/apt ./' > sources.list
echo 'Dir { Etc::SourceList "/srv/apt/sources.list"; Etc::SourceParts "/srv/apt/none";
  State::Lists "/srv/apt/lists"; Cache "/srv/apt/cache"; Log "/srv/apt"; };' > /etc/apt/apt.conf.d/zz-local
"""


def test_a_backend_of_another_package_is_installed_with_its_program():
    with metal(1) as hosts:
        for name, text in (PACKAGE | {"horn-1.dist-info/RECORD": "".join(f"{name},,\n" for name in PACKAGE)}).items():
            hosts.write(f"/root/site/{name}", text)
        hosts.on("host-1", REPOSITORY)
        hosts.describe([{"address": "host-1", "roles": ["server", "node"]}])
        hosts.on("client", "echo 'addons: [{backend: horn, parameters: {signal: 012345}}]' >> /root/metal.yaml")
        hosts.moorings("cluster create --no-check", variables="PYTHONPATH=/root/site")
        sounded = hosts.on("host-1", "until test -s /run/sounded; do sleep 0.1; done; cat /run/sounded", timeout=120)
        assert sounded.stdout == "012345\n"
        hosts.on("host-1", "dpkg --status foghorn-data")

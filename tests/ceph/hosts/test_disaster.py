"""Two of three hosts lose everything, and the guide's lines save the data of the last one."""

import pytest

from .site import A, site
from .test_life import NOTES, THREE, assert_note_is_whole, lines_of, write_note

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.full_setup, pytest.mark.timeout(1800)]
RESTORE = "cluster restore /mnt/outside/objects.backup --no-check"
REINSTALL = f"rm -rf /opt/moorings /usr/local/bin/moorings; wipefs --all {A}"


def test_the_last_host_goes_on_with_two_blank_ones():
    with site() as hosts:
        hosts.servers = list(THREE)
        hosts.give(THREE)
        hosts.says("cluster create --no-check")
        on_survivor = "      nodeSelector: {kubernetes.io/hostname: host-1}\n      containers:"
        hosts.apply(NOTES.replace("      containers:", on_survivor), "statefulset/notes")
        hosts.on("host-1", "moorings backup /mnt/outside/objects.backup")
        write_note(hosts)
        for host in ("host-2", "host-3"):
            hosts.on(host, lines_of("A former host returns") + REINSTALL)

        hosts.write("/etc/ceph/moorings.json", hosts.on("host-1", "cat /etc/ceph/moorings.json").stdout, "host-2")
        hosts.write("/etc/ceph/ceph.client.admin.keyring", "[client.admin]\nkey = another\n", "host-2")
        assert "keys of host-1 and of host-2 differ" in hosts.says(RESTORE, code=2)
        hosts.on("host-2", "rm /etc/ceph/*")
        assert "only host-1 has a monitor of Ceph" in hosts.says(RESTORE, code=2)

        hosts.on("host-1", lines_of("Two hosts are lost").replace("LAST", "host-1").replace("LOST1", "host-2").replace("LOST2", "host-3"))
        hosts.says(RESTORE)
        assert hosts.osds() == list(THREE)
        assert_note_is_whole(hosts)
        hosts.wait_until_well()

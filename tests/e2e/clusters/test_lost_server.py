"""The way back that the manual gives for one lost server of three."""

import pytest

from .metal import metal

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]
HOSTS = [
    {"address": "host-1", "roles": ["server", "node"]},
    {"address": "host-2", "roles": ["server"]},
    {"address": "host-3", "roles": ["server"]},
]


def test_apply_replaces_the_first_server_and_then_another_one_may_fail():
    with metal(3) as hosts:
        hosts.describe(HOSTS)
        hosts.moorings("cluster create --no-check")
        hosts.kubectl("create configmap kept")
        hosts.on("host-1", "/usr/local/bin/moorings uninstall --yes --delete-data; rm -r /opt/moorings /usr/local/bin/moorings")

        assert "host-1  replace its member of etcd" in hosts.moorings("apply")
        assert "kept" in hosts.items("configmaps")
        assert "has all its machines" in hosts.moorings("cluster create")
        hosts.lab.moorings("node", "poweroff", f"{hosts.lab.name}/host-3")
        hosts.lab.wait_for("a write that needs the new member", lambda: hosts.kubectl("label configmap kept --overwrite a=b"), 120)

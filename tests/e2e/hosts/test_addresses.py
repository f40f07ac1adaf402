"""A server under other names and addresses: extra names, a join by name, a changed address, a restore on a new host."""

import pytest

from .installed_host import installed_host

pytestmark = [pytest.mark.node, pytest.mark.slow, pytest.mark.timeout(400)]
KUBECTL = "kubectl --kubeconfig /var/lib/moorings/server/pki/admin.kubeconfig"
UID = "6f1c2d3e-4a5b-4c6d-8e7f-0123456789ab"
JOIN = "install agent --foreground --credentials /srv/node --node-name n1 --node-ip 192.0.2.50"


def join(host, words):
    """Run `install agent` up to the start of the agent, which ends at once because its directory is not mounted."""
    return host.moorings(f"{JOIN} {words} -- --kubelet-dir /srv/none", 1)


def test_a_cluster_keeps_its_identity_and_its_nodes_at_a_new_address(tmp_path):
    with installed_host(tmp_path) as host:
        host.shell("ip address add 192.0.2.1/32 dev lo; echo '192.0.2.1 api.example.com other.example.com' > /etc/hosts")
        host.moorings(f"install server --advertise 192.0.2.1 -- --cluster-uid {UID.upper()} --certificate-name api.example.com")
        assert host.shell(f"{KUBECTL} -s https://api.example.com:6443 get ns kube-system -o jsonpath={{.metadata.uid}}") == UID
        assert UID in host.moorings(f"install server -- --cluster-uid {UID[:-1]}c", 2)
        token = host.moorings("token create").split()[0]
        assert "n1 has joined" in join(host, f"--join other.example.com --token {token}")
        host.moorings("backup /srv/backup")

        host.shell("systemctl stop moorings-server; rm -r /var/lib/moorings /etc/systemd/system/* /etc/moorings/*")
        host.shell("ip address del 192.0.2.1/32 dev lo; ip address add 192.0.2.2/32 dev lo")
        host.moorings("restore /srv/backup")
        host.moorings("install server --advertise 192.0.2.2")
        assert host.shell(f"{KUBECTL} get endpoints kubernetes -o jsonpath={{.subsets[*].addresses[*].ip}}") == "192.0.2.2"
        assert "Nothing was changed" in join(host, "--join 192.0.2.2:1")
        assert "n1 now uses the server https://192.0.2.2:6443" in join(host, "--join 192.0.2.2")
        assert "system:node:n1" in host.shell("kubectl --kubeconfig /srv/node/kubeconfig auth whoami")

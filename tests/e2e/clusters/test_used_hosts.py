"""A cluster on hosts that have a real ufw, swap, a strict umask, and an administrator who uninstalls a host by hand."""

import pytest
import yaml

from tests.support.installed import ROOT

from .metal import KUBELET, metal

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]
PODS = "172.28.0.0/16"
UFW = f"""
tar -c -C {ROOT}/build/ufw . | tar -x -C / --keep-directory-symlink
cp /usr/share/ufw/iptables/*.rules /usr/share/ufw/ufw.conf /etc/ufw/
sed -i 's/^IPV6=.*/IPV6=no/; s/^IPT_SYSCTL=.*/IPT_SYSCTL=/' /etc/default/ufw
sed -i 's/^LOGLEVEL=.*/LOGLEVEL=off/' /etc/ufw/ufw.conf
ufw allow 22/tcp; ufw --force enable
echo 'Defaults umask=0077' > /etc/sudoers.d/umask
"""
REPORT_SWAP = """
{ head -n 1 /proc/swaps; echo '/swap.img file 2097148 0 -2'; } > /run/swaps
mount --make-rprivate /proc; mount --bind /run/swaps /proc/swaps
"""
"""Swap is the kernel's, which lab hosts share with the machine"""
CLUSTER = {
    "metadata": {"name": "shop"},
    "kubelet": KUBELET,
    "network": {"podCIDRs": [PODS]},
    "machines": {"hosts": [{"address": "host-1", "roles": ["server", "node"]}, {"address": "host-2"}]},
}


def documented_rules(hosts_network):
    lines = [line.strip() for line in (ROOT / "docs/guides/clusters.md").read_text().splitlines() if line.startswith("    ufw ")]
    assert lines
    return "\n".join(lines).replace("HOSTS", hosts_network).replace("PODS", PODS)


def test_the_documented_ufw_rules_are_enough_and_a_host_that_was_uninstalled_by_hand_returns():
    with metal(2) as hosts:
        network = hosts.on("host-1", "ip -4 route show proto kernel scope link").stdout.split()[0]
        for name in ("host-1", "host-2"):
            hosts.on(name, UFW)
        hosts.write("/root/metal.yaml", "\ufeff" + yaml.safe_dump(CLUSTER).replace("\n", "\r\n"))
        hosts.on("host-2", REPORT_SWAP)
        warnings = hosts.moorings("cluster create --dry-run")
        assert "host-2: it has a firewall (ufw)" in warnings and "host-2: swap is on" in warnings
        for name in ("host-1", "host-2"):
            hosts.on(name, documented_rules(network))
        rules = hosts.on("host-2", "iptables -S").stdout
        tables = hosts.leftovers("host-2")
        assert "dns: ok" in hosts.moorings("cluster create")

        hosts.on("host-2", "/usr/local/bin/moorings uninstall --yes")
        assert hosts.on("host-2", "iptables -S").stdout == rules
        assert "host-2  start agent" in hosts.moorings("apply")
        assert hosts.on("host-2", "systemctl is-active moorings-agent").stdout == "active\n"

        hosts.on("host-1", "/usr/local/bin/moorings uninstall --yes")
        assert "no server has the cluster's data" in hosts.moorings("apply", code=2)
        hosts.moorings("cluster delete --yes")
        assert [hosts.leftovers(name) for name in ("host-1", "host-2")] == [tables, tables]

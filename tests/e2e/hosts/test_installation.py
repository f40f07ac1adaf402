"""The documented commands, without flags, on a server that was installed with other than the default directory and store."""

import json

import pytest

from .installed_host import installed_host

pytestmark = [pytest.mark.node, pytest.mark.timeout(280)]
KUBECTL = "kubectl --kubeconfig /srv/data/pki/admin.kubeconfig"
ETCD = {"backend": "etcd", "parameters": {"endpoints": ["http://127.0.0.1:2379"]}}


def configure(host, server=None, **sections):
    host.shell(
        "cat > /srv/cluster.yaml", json.dumps({"server": {"run": ["api"], "port": 7443, "store": ETCD, **(server or {})}, **sections})
    )


@pytest.fixture
def host(tmp_path):
    with installed_host(tmp_path) as host:
        host.shell("etcd --data-dir /srv/etcd </dev/null >/srv/etcd.log 2>&1 &")
        host.shell("until curl -fs --noproxy '*' http://127.0.0.1:2379/health; do sleep 0.2; done")
        configure(host)
        host.moorings("install server --config /srv/cluster.yaml --data /srv/data --advertise 127.0.0.2 -- --bind 127.0.0.2")
        host.shell(f"{KUBECTL} create secret generic kept --from-literal=a=b")
        yield host


def test_verbs_find_the_installation_also_without_a_record_of_the_store(host):
    host.shell("rm /srv/data/store.json")
    assert "No object needs an older key" in host.moorings("rekey")
    host.moorings("backup /srv/backup")
    assert "the cluster already matches the file" in host.moorings("apply -f /srv/cluster.yaml")
    host.moorings("credentials n1 --address 127.0.0.3 --server 127.0.0.2 --out /srv/n1")
    assert "https://127.0.0.2:7443" in host.shell("cat /srv/n1/kubeconfig")
    assert "do not belong to n2" in host.moorings("credentials n2 --address 127.0.0.4 --server 127.0.0.2 --out /srv/n1", 2)
    token = host.moorings("token create")[:6]
    for words in (f"token delete {token} --dry-run", f"token delete {token}", "ca rotate --dry-run"):
        host.moorings(words)
    assert host.shell("ls /srv/data/pki | grep rotation || ls /var/lib") == ""

    host.shell("systemctl stop moorings-server; rm -r /srv/data")
    assert "there are objects in this store" in host.moorings("restore /srv/backup", 2)
    host.shell('sed -i \'s/"endpoints"/"prefix": "new", &/\' /etc/moorings/cluster.yaml')
    assert "The store is etcd" in host.moorings("restore /srv/backup")
    host.moorings("install server")
    host.shell(f"{KUBECTL} get secret kept")


def test_a_second_install_keeps_the_cluster_and_reports_what_is_not_in_effect(host, tmp_path):
    unit = host.shell("cat /etc/systemd/system/moorings-server.service")
    for store in ({"backend": "sqlite"}, ETCD | {"parameters": ETCD["parameters"] | {"prefix": "empty"}}):
        configure(host, {"store": store})
        assert "moorings swap store" in host.moorings("install server --config /srv/cluster.yaml", 2)

    weaker = {"podSecurity": {"enforce": "privileged"}, "audit": {"enabled": False}, "backups": {"to": "/srv/log/below"}}
    same_etcd = ETCD | {"parameters": ETCD["parameters"] | {"transaction": 64}}
    configure(host, weaker | {"store": same_etcd}, kubelet={"seccompDefault": True})
    output = host.moorings("install server --config /srv/cluster.yaml", 1)
    assert "kubelet.seccompDefault: false -> true" in output and "moorings apply -f /etc/moorings/cluster.yaml" in output
    assert host.shell("cat /etc/systemd/system/moorings-server.service") == unit
    host.shell(f"{KUBECTL} get secret kept; {KUBECTL} create serviceaccount default")
    rows = host.moorings("cis", 1)
    assert "a privileged pod passes a dry run" in rows and "servers record nothing: 127.0.0.2" in rows
    host.shell(f"until {KUBECTL} get events -A --field-selector reason=ComponentFailed | grep backups:; do sleep 0.5; done")
    assert "127.0.0.2: backups: backup to /srv/log/below failed" in host.moorings("cluster status", 1)

    host.moorings("apply -f /etc/moorings/cluster.yaml")
    assert "differs" not in host.moorings("install server --config /srv/cluster.yaml")

    (tmp_path / "systemctl").write_text("#!/bin/sh\n")  # the previous server keeps the port
    assert "was started before this command" in host.moorings("install server --wait 5", 3)

"""Three servers share an address, and are rebooted."""

import time

import pytest

from moorings_labs.image.image_archive import DEMO

from .firmware import Firmware
from .metal import metal

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]
HOSTS = ("host-1", "host-2", "host-3")
SLEEP = "[sh, -c, 'trap exit TERM; date +%s >> /data/starts; sleep 3600 & wait']"
WORKLOADS = f"""
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: db}}
spec:
  selector: {{matchLabels: {{app: db}}}}
  template:
    metadata: {{labels: {{app: db}}}}
    spec: {{containers: [{{name: main, image: "{DEMO}", command: {SLEEP}, volumeMounts: [{{name: data, mountPath: /data}}]}}]}}
  volumeClaimTemplates: [{{metadata: {{name: data}}, spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 32Mi}}}}}}}}]
"""
REPOSITORY = """
for path in /etc/apt /var/lib/dpkg /var/lib/apt; do test "$(findmnt -no FSTYPE -T $path)" = overlay; done
mkdir -p /srv/repository/source/DEBIAN; cd /srv/repository
build() {
  printf 'Package: harbour\\nVersion: %s\\nArchitecture: all\\nMaintainer: none\\nDescription: test\\n' $1 > source/DEBIAN/control
  dpkg-deb --build source harbour.deb
}
build 1; dpkg --install harbour.deb
printf '#!/bin/sh\\n%s\\n' "$POSTINST" > source/DEBIAN/postinst; chmod 755 source/DEBIAN/postinst
build 2
(cat source/DEBIAN/control; echo Filename: ./harbour.deb; stat -c 'Size: %s' harbour.deb) > Packages
echo SHA256: $(sha256sum < harbour.deb | cut -c-64) >> Packages
rm -rf /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] file:/srv/repository ./' > /etc/apt/sources.list
"""


def describe(hosts, address):
    hosts.describe([{"address": host, "roles": ["server", "node"]} for host in HOSTS], server={"address": address})


@pytest.fixture(scope="module")
def hosts():
    with metal(len(HOSTS)) as hosts:
        subnet = hosts.on("client", "ssh -G host-1 | sed -n 's/^hostname //p'").stdout.rpartition(".")[0]
        hosts.shared, hosts.spare = f"{subnet}.9", f"{subnet}.8"
        describe(hosts, hosts.shared)
        hosts.moorings("cluster create --no-check")
        hosts.firmware = Firmware(hosts)
        hosts.firmware.install(HOSTS)
        hosts.write("/root/db.yaml", WORKLOADS, "host-1")
        hosts.kubectl("apply -f /root/db.yaml")
        hosts.kubectl(f"create deployment web --image={DEMO} --replicas=2 -- sh -c 'trap exit TERM; sleep 3600 & wait'")
        hosts.kubectl("create pdb web --selector=app=web --min-available=1")
        for workload in ("statefulset/db", "deployment/web"):
            hosts.kubectl(f"rollout status {workload} --timeout=180s")
        yield hosts


@pytest.fixture
def firmware(hosts):
    hosts.firmware.order.clear()
    return hosts.firmware


def cordoned(hosts):
    return [name for name, node in hosts.items("nodes").items() if node["spec"].get("unschedulable")]


def own_kubectl(hosts, words, check=True):
    """With the workstation's kubeconfig."""
    return hosts.on(
        "client", f"{hosts.programs}/kubectl --kubeconfig /root/.config/moorings/clusters/shop-*/kubeconfig {words}", check=check
    )


def holders(hosts, address=""):
    return [host for host in HOSTS if f" {address or hosts.shared}/" in hosts.on(host, "ip -o address").stdout]


def wait_for_api(hosts):
    hosts.lab.wait_for("the API", lambda: own_kubectl(hosts, "get nodes --request-timeout=1s", check=False).returncode == 0, 60)


def test_the_shared_address_survives_a_power_cut_and_a_hanging_server(hosts, firmware):
    assert f"https://{hosts.shared}:6443" in own_kubectl(hosts, "config view").stdout
    own_kubectl(hosts, f"get nodes --tls-server-name={hosts.shared}")
    [first] = holders(hosts)
    began = time.monotonic()
    hosts.lab.moorings("node", "poweroff", f"{hosts.lab.name}/{first}")
    wait_for_api(hosts)
    print(f"after a power cut, the API answers within {time.monotonic() - began:.1f} s")
    firmware.start(first)
    hosts.lab.wait_for("its server", lambda: hosts.kubectl("get --raw /readyz", first) == "ok", 120)
    [second] = holders(hosts)
    assert second != first

    pid = hosts.main_pid(second, "server").strip()
    hosts.on(second, f"kill -STOP {pid}")
    wait_for_api(hosts)
    hosts.lab.wait_for("the kernel to drop it", lambda: second not in holders(hosts))
    hosts.on(second, f"kill -CONT {pid}")
    hosts.kubectl("wait nodes --all --for=condition=Ready --timeout=120s")
    assert len(holders(hosts)) == 1


def test_apply_changes_the_shared_address(hosts):
    describe(hosts, "198.51.100.9")
    assert "is in none of its subnets" in hosts.moorings("apply", code=2)
    describe(hosts, f"{hosts.shared.rpartition('.')[0]}.255")
    assert "first or last address" in hosts.moorings("apply", code=2)
    describe(hosts, hosts.on("host-1", "ip route show default").stdout.split()[2])
    assert "is in use by the device" in hosts.moorings("apply", code=2)
    describe(hosts, hosts.spare)
    assert f"the API at {hosts.shared}" in " ".join(hosts.moorings("apply").split())
    assert f"https://{hosts.spare}:6443" in own_kubectl(hosts, "config view").stdout
    own_kubectl(hosts, "get nodes")
    assert (len(holders(hosts)), len(holders(hosts, hosts.spare))) == (0, 1)


def test_it_stops_at_a_host_that_stays_off_and_resumes_there(hosts, firmware):
    plan = " ".join(hosts.moorings("cluster reboot --dry-run").split())
    assert "while it reboots, the pods default/db-0" in plan
    starts = len(hosts.kubectl("exec db-0 -- cat /data/starts").split())
    firmware.broken = {"host-2"}
    assert "host-2 has not returned" in hosts.moorings("cluster reboot --timeout 90", code=1)
    assert (firmware.order, cordoned(hosts)) == (["host-1", "host-2"], ["host-2"])
    hosts.moorings("cluster reboot", code=2)

    firmware.broken = set()
    firmware.start("host-2")
    assert "rebooted 2 hosts" in hosts.moorings("cluster reboot")
    assert (firmware.order, cordoned(hosts)) == (list(HOSTS), [])
    assert all(pod["status"]["containerStatuses"][0]["ready"] for pod in hosts.items("pods").values())
    assert len(hosts.kubectl("exec db-0 -- cat /data/starts").split()) == starts + 1
    assert not {"moorings-reboot", "moorings-health-before-reboot"} & hosts.items("configmaps -n kube-system").keys()


def test_packages_are_updated_and_only_the_host_that_needs_it_reboots(hosts, firmware):
    assert "no host needs a reboot" in hosts.moorings("cluster reboot --if-needed")
    of_database = hosts.items("pods")["db-0"]["spec"]["nodeName"]
    needy = "host-2" if of_database == "host-3" else "host-3"
    for host in HOSTS:
        hosts.on(host, f"POSTINST='{'touch /run/reboot-required' if host == needy else 'true'}'\n{REPOSITORY}")
    hosts.on("host-2", "mv /srv/repository /srv/away")
    hosts.kubectl(f"cordon {needy} {of_database}")
    assert "could not return" in hosts.moorings("cluster reboot", code=1)
    hosts.kubectl(f"uncordon {of_database}")
    assert "stopped at host-2" in hosts.moorings("cluster reboot --update-packages --if-needed --no-check", code=1)

    hosts.on("host-2", "mv /srv/away /srv/repository")
    assert "rebooted 1 host" in hosts.moorings("cluster reboot --update-packages --if-needed --no-check")
    assert [hosts.on(host, "dpkg-query -Wf '${Version}' harbour").stdout for host in HOSTS] == ["2"] * 3
    assert (firmware.order, cordoned(hosts)) == ([needy], [needy])
    hosts.kubectl(f"uncordon {needy}")


def test_no_host_reboots_while_another_member_of_etcd_is_down_or_a_pod_would_be_lost(hosts, firmware):
    assert "has no host nope" in hosts.moorings("cluster reboot --host nope", code=2)
    hosts.kubectl(f"""run alone --image={DEMO} --overrides='{{"spec": {{"nodeName": "host-1"}}}}' -- sleep 1d""")
    assert "--allow-unowned-pods" in hosts.moorings("cluster reboot --host host-1", code=1)
    hosts.kubectl("delete pod alone --now")
    hosts.on("host-3", "systemctl stop moorings-etcd")
    assert "etcd on host-3 does not serve" in hosts.moorings("cluster reboot --host host-1 --timeout 20", code=1)
    assert (firmware.order, cordoned(hosts)) == ([], [])
    hosts.on("host-3", "systemctl start moorings-etcd")

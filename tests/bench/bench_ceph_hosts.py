"""Ceph on three hosts' own disks: synced writes beside those into an `image` volume, and the memory of its daemons.

Run: python -m tests.bench.bench_ceph_hosts
Needs root, fio and `scripts/setup.sh ceph`. The hosts are those of a lab, so all three copies share this machine's cores and disk.
"""

import json
from functools import partial

from tests.bench import report
from tests.bench.rounds import alternate, compare
from tests.ceph.hosts.site import HOSTS, IDLE, STORAGE, A, site

FIO = "fio --name=job --size=64M --time_based --runtime=3 --rw=randwrite --bs=4k --fsync=1 --overwrite=1 --output-format=json"
CLASSES = {"safe": "ceph", "local": "image"}
RESIDENT = "ps -o rss= -C ceph-mon,ceph-mgr,ceph-mds,ceph-osd"
HOLDER = f"""
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: CLASS}}
spec:
  selector: {{matchLabels: {{app: CLASS}}}}
  template: {{metadata: {{labels: {{app: CLASS}}}}, spec: {{containers: [{IDLE}]}}}}
  volumeClaimTemplates:
  - metadata: {{name: data}}
    spec: {{storageClassName: CLASS, accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 256Mi}}}}}}
"""


def writer(hosts, name):
    hosts.apply(HOLDER.replace("CLASS", name), f"statefulset/{name}")
    host = hosts.items("pods")[f"{name}-0"]["spec"]["nodeName"]
    volume = hosts.items("pvc")[f"data-{name}-0"]["spec"]["volumeName"]
    directory = hosts.on(host, f"findmnt -rno TARGET | grep '/{volume}/mount$'").stdout.strip()
    return partial(writes_per_second, hosts, host, directory)


def writes_per_second(hosts, host, directory):
    (job,) = json.loads(hosts.on(host, f"{FIO} --directory={directory}").stdout)["jobs"]
    return job["write"]["iops"]


def main():
    with site() as hosts:
        hosts.sections["storage"] = [*STORAGE, {"name": "local", "backend": "image"}]
        hosts.give({host: [A] for host in HOSTS[:3]})
        hosts.moorings("cluster create --no-check")
        rates = alternate({backend: writer(hosts, name) for name, backend in CLASSES.items()})
        compare("Ceph on the hosts: synced writes of 4 KiB", "/s", rates["ceph"], "`image`", rates["image"])
        for host in HOSTS[:3]:
            report.figure(f"{host}: memory of Ceph's daemons", sum(map(int, hosts.on(host, RESIDENT).stdout.split())) / 1024, "MiB")


if __name__ == "__main__":
    main()

"""PostgreSQL under pgbench leaves local-path for `image` and then for `ceph`: from a Helm chart, and under CloudNativePG."""

import json
from pathlib import Path

import pytest

from moorings_labs.image.image_archive import Image
from tests.upstream.clients.charts import postgres_image
from tests.upstream.clients.charts.test_cloudnative_pg import OPERATOR, POSTGRES
from tests.upstream.deploy.images import UPSTREAM, require

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]
CLUSTER_OPTIONS = {"storage": [{"name": "ceph", "backend": "ceph"}], "disk": "8Gi"}
CHART = Path(__file__).with_name("postgres")
LOAD = """
export PGCONNECT_TIMEOUT=2
until pgbench -iq -s 2 && psql -c 'create table acknowledged (number int primary key)'; do sleep 1; done
while true; do timeout 20 pgbench -n -c 2 -R 100 -T 10 > /dev/null 2>&1 || sleep 0.2; done &
number=0
while true; do
  number=$((number + 1))
  timeout 5 psql -qc "insert into acknowledged values ($number)" 2> /dev/null && echo $number >> /tmp/acknowledged
  sleep 0.1
done
"""
BALANCE = "select (select sum(abalance) from pgbench_accounts) = (select sum(delta) from pgbench_history)"


@pytest.fixture(scope="module", autouse=True)
def postgres(lab, tmp_path_factory):
    lab.give(postgres_image.image(POSTGRES, tmp_path_factory.mktemp("postgres")))


class Client:
    """A pod that runs pgbench, and notes each row that the database has acknowledged."""

    def __init__(self, lab, namespace, variables):
        self.lab, self.namespace = lab, namespace
        container = {"name": "main", "image": POSTGRES, "command": ["sh", "-c", LOAD.replace("$(", "$$(")], "env": variables}
        spec = {"terminationGracePeriodSeconds": 0, "containers": [container]}
        lab.apply(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "client"}, "spec": spec}), namespace)
        lab.wait_ready("client", namespace=namespace, timeout=120)
        self.require_all_rows()

    def _run(self, *words):
        return self.lab.exec("client", *words, namespace=self.namespace).stdout.split()

    def _acknowledged(self):
        return self._run("sh", "-c", "cat /tmp/acknowledged 2> /dev/null || true")

    def require_all_rows(self):
        before = len(self._acknowledged())
        self.lab.wait_for("more rows", lambda: len(self._acknowledged()) > before + 10, 240)
        acknowledged = set(self._acknowledged())
        assert acknowledged - set(self._run("psql", "-tAc", "select number from acknowledged")) == set()
        assert self._run("psql", "-tAc", BALANCE) == ["t"]


def test_a_helm_release_moves_and_is_upgraded(lab, namespace):
    def upgrade(storage_class, check=True):
        return lab.release("db", CHART, namespace, {"image": POSTGRES, "storageClass": storage_class}, check)

    upgrade("local-path")
    client = Client(lab, namespace, [{"name": "PGHOST", "value": "db"}, {"name": "PGUSER", "value": "postgres"}])
    for old, new in (("local-path", "image"), ("image", "ceph")):
        moved = lab.command("volume", "move", "data-db-0", "-n", namespace, "--class", new)
        assert f"`storageClassName: {new}`, without a restart: set that in the values of Helm release db" in moved.stderr
        client.require_all_rows()
        pod = lab.get("pod", "db-0", "-n", namespace)["metadata"]["uid"]
        assert upgrade(old, check=False).returncode, "the plan has said that the values must change"
        upgrade(new)
        assert lab.get("pod", "db-0", "-n", namespace)["metadata"]["uid"] == pod
        assert lab.volume_of("data-db-0", namespace)["spec"]["storageClassName"] == new
    lab.helm("uninstall", "db", "-n", namespace)
    lab.command("volume", "forget", "--all", "-n", namespace)


@pytest.fixture(scope="module")
def operator(lab):
    require("cloudnative-pg")
    manager = UPSTREAM / "cloudnative-pg"
    lab.give(Image((OPERATOR,), (), ("/manager",), {"manager": manager, "operator/manager_amd64": manager}))
    published = manager.with_name("cloudnative-pg-chart").read_text().replace("imagePullPolicy: Always", "imagePullPolicy: IfNotPresent")
    lab.kubectl("apply", "--server-side", "-f", "-", stdin=published)
    lab.kubectl("rollout", "status", "deployment/cnpg-controller-manager", "-n", "cnpg-system", "--timeout=200s", timeout=220)


@pytest.mark.parametrize("volumes", [["storage"], ["storage", "walStorage"]], ids=["one claim", "two claims"])
def test_cloudnative_pg_keeps_its_rows(lab, namespace, operator, volumes):
    def patch(spec):
        lab.kubectl("patch", "cluster/shop", "-n", namespace, "--type=merge", "-p", json.dumps({"spec": spec}))

    def wait_until_healthy(instances=1):
        def is_healthy():
            status = lab.get("cluster", "shop", "-n", namespace).get("status", {})
            return (status.get("phase"), status.get("readyInstances")) == ("Cluster in healthy state", instances)

        lab.wait_for("the operator to be content", is_healthy, 400)

    spec = {"instances": 1, "imageName": POSTGRES, "smartShutdownTimeout": 1, **{volume: {"size": "800Mi"} for volume in volumes}}
    spec["postgresql"] = {"parameters": {"checkpoint_timeout": "30s"}}  # a new replica waits for a checkpoint that is spread over it
    cluster = {"apiVersion": "postgresql.cnpg.io/v1", "kind": "Cluster", "metadata": {"name": "shop"}, "spec": spec}
    lab.wait_for("the webhook", lambda: lab.apply(json.dumps(cluster), namespace) is None, 120)
    wait_until_healthy()
    keys = {"PGHOST": "host", "PGUSER": "user", "PGPASSWORD": "password", "PGDATABASE": "dbname"}
    variables = [{"name": name, "valueFrom": {"secretKeyRef": {"name": "shop-app", "key": key}}} for name, key in keys.items()]
    client = Client(lab, namespace, variables)
    plan = lab.command("swap", "storage", "local-path", "--to-class", "image", "--dry-run").stdout
    assert "PodDisruptionBudget shop-primary" in " ".join(plan.split())
    patch({"enablePDB": False})
    for old, new in (("local-path", "image"), ("image", "ceph")):
        patch({volume: {"storageClass": new} for volume in volumes})
        lab.command("swap", "storage", old, "--to-class", new, "--keep", "0s")
        wait_until_healthy()
        client.require_all_rows()
        assert [claim["spec"]["storageClassName"] for claim in lab.get("pvc", "-n", namespace)["items"]] == [new] * len(volumes)
    if len(volumes) == 1:
        patch({"instances": 2})
        wait_until_healthy(2)
        assert "also runs the replica shop-2" in lab.command("volume", "move", "shop-1", "-n", namespace, check=False).stderr
    lab.delete("cluster", "shop", namespace=namespace)
    lab.wait_for("the claims to go with their owner", lambda: not lab.get("pvc", "-n", namespace)["items"], 180)

"""CloudNativePG from its release manifest: its operator makes a PostgreSQL that answers and keeps its data."""

import pytest

from moorings_labs.image.image_archive import Image

from .postgres_image import image

pytestmark = [pytest.mark.lab, pytest.mark.charts, pytest.mark.timeout(300)]
OPERATOR, POSTGRES = "ghcr.io/cloudnative-pg/cloudnative-pg:1.30.2", "ghcr.io/cloudnative-pg/postgresql:15"
CLUSTER = f"""
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {{name: shop}}
spec:
  instances: 1
  imageName: {POSTGRES}
  storage: {{size: 400Mi}}
"""


@pytest.fixture
def operator(lab, program, load, tmp_path):
    """The manifest as published; what is loaded into nodes can't be pulled again, so `Always` becomes the default."""
    manager = program("cloudnative-pg")
    load(Image((OPERATOR,), (), ("/manager",), {"manager": manager, "operator/manager_amd64": manager}))
    load(image(POSTGRES, tmp_path))
    published = manager.with_name("cloudnative-pg-chart").read_text().replace("imagePullPolicy: Always", "imagePullPolicy: IfNotPresent")
    lab.kubectl("apply", "--server-side", "-f", "-", stdin=published)
    lab.kubectl("rollout", "status", "deployment/cnpg-controller-manager", "-n", "cnpg-system", "--timeout=80s")
    yield
    lab.kubectl("delete", "--wait=false", "-f", "-", stdin=published)


def sql(lab, namespace: str, statement: str) -> str:
    return lab.exec("shop-1", "psql", "-tAc", statement, "app", namespace=namespace, container="postgres").stdout.strip()


def test_a_postgres_cluster_answers_and_keeps_its_rows(lab, namespace, operator):
    lab.apply(CLUSTER, namespace)
    lab.kubectl("wait", "--for=condition=Ready", "cluster/shop", "-n", namespace, "--timeout=85s")
    sql(lab, namespace, "create table boats as select 'kept' as name")
    lab.kubectl("delete", "pod", "shop-1", "-n", namespace, "--timeout=60s")
    lab.kubectl("wait", "--for=condition=Ready", "cluster/shop", "-n", namespace, "--timeout=85s")
    assert lab.wait_for("the row", lambda: sql(lab, namespace, "select name from boats")) == "kept"
    lab.kubectl("delete", "cluster/shop", "-n", namespace, "--timeout=60s")

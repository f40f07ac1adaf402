"""An operator loses the API server, stays alive, and catches up on what it has missed."""

from pathlib import Path

HERE = Path(__file__).parent
TENANT = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, labels: {tenant: ''}}"


def test_the_operator_catches_up_after_a_partition(make_lab):
    lab = make_lab(HERE)
    lab.apply((HERE / "operator.yaml").read_text().replace("KUBECTL", lab.kubectl_command()[0]))

    def accounts():
        return {account["metadata"]["name"] for account in lab.get("serviceaccounts")["items"]}

    def timeouts():
        return lab.kubectl("logs", "deploy/operator").stdout.count("the API does not answer")

    lab.apply(TENANT % "tenant-a")
    lab.wait_for("the operator works", lambda: "tenant-a" in accounts(), timeout=60)

    # Only the operator's pods are cut off: their node stays Ready, and kubectl goes on working.
    with lab.fault("partition", "app=operator", peer="server") as fault:
        lab.apply(TENANT % "tenant-b")
        before = timeouts()
        lab.wait_for("a request times out", lambda: timeouts() > before)
        assert "tenant-b" not in accounts()
    assert fault.hits > 0

    lab.wait_for("the operator has caught up", lambda: "tenant-b" in accounts(), timeout=60)
    (pod,) = lab.get("pods", "-l", "app=operator")["items"]
    assert pod["status"]["containerStatuses"][0]["restartCount"] == 0

"""`moorings cluster status` while the cloud refuses calls for disks."""

import json

import pytest

from tests.e2e.backends.test_disks import SET

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.long, pytest.mark.timeout(900)]


def test_each_refused_call_is_a_problem_until_it_succeeds(make_lab):
    lab = make_lab("lab: {nodes: [{count: 1}]}", like="aws")

    def problems():
        records = json.loads(lab.moorings("cluster", "status", "-o", "json", check=False).stdout)
        return [record["text"] for record in records if record["topic"] == "storage"]

    def await_only(method):
        lab.wait_for(method, lambda: [f": {method}: " in text for text in problems()] == [True], timeout=120)

    with lab.fault("deny", "ec2:AttachVolume"):
        with lab.fault("deny", "ec2:CreateVolume"):
            lab.apply(SET)
            await_only("CreateVolume")
        await_only("ControllerPublishVolume")
    lab.wait_ready("db-0", timeout=200)
    assert problems() == []
    (claim,) = lab.kubectl("get", "pvc", "-o", "name").stdout.split()
    with lab.fault("deny", "ec2:ModifyVolume"), lab.fault("deny", "ec2:DeleteVolume"):
        lab.kubectl("patch", claim, "-p", "spec: {resources: {requests: {storage: 3Gi}}}")
        await_only("ControllerExpandVolume")
        lab.kubectl("delete", "statefulset/db", claim)
        await_only("DeleteVolume")
    lab.wait_for("no problem", lambda: not problems(), timeout=120)

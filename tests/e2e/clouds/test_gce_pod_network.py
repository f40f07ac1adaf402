"""The VPC's own pod network in a lab like GCE: firewall, IP forwarding, and the guest agent's routes for alias ranges."""

import pytest
import yaml

from .platforms import TWO_NODES, google

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.timeout(400)]
INSTANCE = "zones/europe-west4-a/instances/node-1"


def two_pods(lab):
    """Return a function that tells whether a pod on node-2 reaches one on node-1."""
    for name in ("node-1", "node-2"):
        node = f'--overrides={{"spec": {{"nodeName": "{name}", "terminationGracePeriodSeconds": 0}}}}'
        lab.kubectl("run", name, "--image=moorings.dev/busybox:1", node, "--command", "--", "httpd", "-f", "-h", "/etc")
    lab.wait_ready("node-1", "node-2")
    url = f"http://{lab.pod_ip('node-1')}/hostname"
    return lambda: lab.exec("node-2", "timeout", "2", "wget", "-qO-", url, check=False).stdout == "node-1\n"


def conditions(lab):
    return {condition["type"]: condition for condition in lab.get("node", "node-1")["status"]["conditions"]}


def test_the_default_lab_passes_the_check(make_lab):
    """Its node port check goes from a pod to another node's own address, which the server's rule for pods does not admit."""
    make_lab({}, like="gce").moorings("check", timeout=300)


def test_pods_pass_the_firewall_and_a_machine_that_does_not_forward_is_reported(make_lab, tmp_path):
    lab = make_lab({"storage": [], "lab": TWO_NODES}, like="gce")
    reaches = two_pods(lab)
    lab.wait_for("an answer across nodes", reaches)
    (tmp_path / "same.yaml").write_text(yaml.safe_dump({"storage": [], "lab": TWO_NODES}))
    lab.moorings("diff", "-f", str(tmp_path / "same.yaml"))  # exit code 0: the platform's defaults stay
    google(lab, ("PUT", INSTANCE, google(lab, ("GET", INSTANCE)) | {"canIpForward": False}))
    lab.wait_for("the source check", lambda: not reaches())
    lab.moorings("fault", "kill", "server", "--program", "server")  # it would look again within five minutes
    lab.wait_for("NetworkUnavailable", lambda: conditions(lab)["NetworkUnavailable"]["status"] == "True", timeout=90)
    assert "canIpForward" in conditions(lab)["NetworkUnavailable"]["message"]


def test_a_local_route_for_the_alias_range_is_reported_until_the_guest_agent_is_told(make_lab):
    cloud = {"backend": "gce", "parameters": {"routes": "alias", "podRange": "pods"}}
    lab = make_lab({"cloud": cloud, "storage": [], "lab": TWO_NODES}, like="gce")
    reaches = two_pods(lab)
    lab.wait_for("an answer across nodes", reaches)
    lab.wait_for("the report", lambda: "ip_aliases = false" in str(conditions(lab)))
    lab.node("node-1", "ip", "rule", "add", "fwmark", "0x80000", "table", "52")  # as a VPN client does
    assert not reaches()
    lab.node("node-1", "sh", "-c", "printf '[IpForwarding]\\nip_aliases = false\\n' > /etc/default/instance_configs.cfg")
    lab.wait_for("an answer again", reaches)
    lab.wait_for("the report to end", lambda: "ip_aliases" not in str(conditions(lab)))

"""The node that answers for a load balancer loses its link. How long does a client outside the cluster go without answers?"""

from pathlib import Path


def test_another_node_takes_the_address_over(make_lab):
    lab = make_lab(Path(__file__).parent)
    address = lab.get("service", "web")["status"]["loadBalancer"]["ingress"][0]["ip"]
    url = f"http://{address}/"

    def serving_node():
        return lab.node("client", "timeout", "2", "busybox", "wget", "-qO-", url).strip()

    with lab.load(url, source="client", rate=50) as load:
        first = lab.wait_for("a node serves", serving_node)
        with lab.fault("link-down", first) as fault:
            second = lab.wait_for("a node serves again", serving_node)

    assert fault.hits == 1
    assert {first, second} == {"node-1", "node-2"}
    assert load.longest_gap < 5  # seconds; the nodes notice after about one

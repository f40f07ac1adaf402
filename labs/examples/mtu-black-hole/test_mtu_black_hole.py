"""Health checks pass while downloads hang, until the pods get an MTU that fits the path."""

from pathlib import Path


def test_a_smaller_mtu_for_pods_ends_the_black_hole(make_lab):
    lab = make_lab(Path(__file__).parent)
    node = lab.get("node", "node-1")["status"]["addresses"][0]["address"]

    def download(file):
        return lab.node("client", "timeout", "5", "busybox", "wget", "-qO-", f"http://{node}:30080/{file}", check=False)

    lab.wait_for("a small answer", lambda: download("small") == "ok\n")
    assert len(download("large")) < 1300

    lab.moorings("swap", "network", "vxlan", "--mtu", "1300")
    assert len(download("large")) == 1_000_000

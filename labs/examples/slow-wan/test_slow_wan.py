"""A pod in the branch office pays the WAN's delay and rate; one beside the server does not."""

import json
import re
from pathlib import Path

SERVE = "head -c 1000000 /dev/zero > /tmp/megabyte && exec httpd -f -p 8080 -h /tmp"


def test_the_branch_is_slow_and_still_served(make_lab):
    lab = make_lab(Path(__file__).parent)
    for pod, node in {"files": "central", "near": "central", "far": "edge"}.items():
        placement = json.dumps({"spec": {"nodeName": node}})
        lab.kubectl("run", pod, "--image=moorings.dev/busybox:1", f"--overrides={placement}", "--command", "--", "sh", "-c", SERVE)
    lab.wait_ready("files", "near", "far")
    files = lab.pod_ip("files")

    def round_trip_ms(pod):
        return min(map(float, re.findall(r"time=([\d.]+)", lab.exec(pod, "ping", "-c", "3", files).stdout)))

    def download_seconds(pod):
        return float(lab.exec(pod, "time", "-f", "%e", "wget", "-qO", "/dev/null", f"http://{files}:8080/megabyte").stderr)

    assert round_trip_ms("near") < 10
    assert 76 <= round_trip_ms("far") < 100
    assert download_seconds("near") < 2 < download_seconds("far")  # 8 Mbit at 4 Mbit/s

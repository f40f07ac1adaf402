"""The example of docs/guides/bandwidth.md limits a pod as the page says."""

import json
import re
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import yaml

from moorings_core.base.component_helpers.probe_pods import LAB_IMAGE
from moorings_core.kernel.namespaces import call_in
from tests.support.pods import lab_pod

from . import places

pytestmark = pytest.mark.lab
PAGE = Path(__file__).parents[3] / "docs/guides/bandwidth.md"
SIZE = 1_000_000
BURST_SECONDS = 0.25


def seconds_to_send(sender, receiver):
    with (
        call_in(receiver.netns, lambda: socket.create_server(("", 0))) as listener,
        call_in(sender.netns, lambda: socket.create_connection((receiver.address, listener.getsockname()[1]), timeout=30)) as client,
        listener.accept()[0] as server,
        ThreadPoolExecutor(1) as thread,
    ):
        server.settimeout(30)
        start = time.monotonic()
        thread.submit(client.sendall, bytes(SIZE))
        with server.makefile("rb") as stream:
            assert len(stream.read(SIZE)) == SIZE
        return time.monotonic() - start


def test_the_guides_pod_is_no_faster_than_its_annotations_allow(lab, namespace):
    example = yaml.safe_load(re.search(r"```yaml\n(.*?)```", PAGE.read_text(), re.DOTALL)[1])
    example["spec"]["containers"][0]["image"] = LAB_IMAGE
    example["spec"]["terminationGracePeriodSeconds"] = 0
    for pod in (example, lab_pod("peer")):
        lab.apply(json.dumps(pod), namespace)
    limited, peer = places.pods(lab, namespace, "limited", "peer")
    assert seconds_to_send(peer, limited) > SIZE / 1e6 - BURST_SECONDS
    assert seconds_to_send(limited, peer) > SIZE / 0.5e6 - BURST_SECONDS

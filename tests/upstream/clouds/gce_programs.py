"""Starts upstream's programs for Compute Engine so that they find nothing but loopback: our double also plays the metadata server."""

from __future__ import annotations

import os
import subprocess
import time
from pathlib import Path

import pytest

from moorings_labs.clouds.gce import GceDouble

UPSTREAM = Path(__file__).parents[3] / "build" / "upstream"
NOWHERE = "http://127.0.0.1:9"
"""A proxy that is not there: what a program asks of other hosts fails on loopback"""


class Program:
    """A program of upstream's, with its log in a directory."""

    def __init__(self, name, directory, double: GceDouble, *arguments):
        path = UPSTREAM / name
        if not path.exists():
            pytest.fail(f"{name} is not built; `scripts/upstream.sh {name}` builds it")
        self.log = directory / f"{name}.log"
        metadata = {"GCE_METADATA_HOST": double.url.removeprefix("http://"), "HOME": str(directory), "PATH": os.environ["PATH"]}
        proxies = dict.fromkeys(("HTTP_PROXY", "HTTPS_PROXY"), NOWHERE) | {"NO_PROXY": "127.0.0.1"}
        with self.log.open("wb") as log:
            self._process = subprocess.Popen([path, *arguments], stdout=log, stderr=log, stdin=subprocess.DEVNULL, env=metadata | proxies)

    def until(self, what, condition, seconds=60):
        """Wait for a condition and return what it returned; fail with the log's end where the program has ended or it takes too long."""
        end = time.monotonic() + seconds
        while not (found := condition()):
            if self._process.poll() is not None or time.monotonic() > end:
                pytest.fail(f"not so: {what}; the log of {self.log.stem} ends:\n{self.log.read_text(errors='replace')[-6000:]}")
            time.sleep(0.05)
        return found

    def close(self):
        """End it."""
        self._process.terminate()
        try:
            self._process.wait(15)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()


def cloud_config(directory, double):
    """Write the configuration that both programs read, and return its path."""
    file = directory / "gce.conf"
    network = double.get("global/networks/default")["selfLink"]
    settings = {
        "project-id": double.project, "api-endpoint": f"{double.url}/compute/v1/", "container-api-endpoint": f"{double.url}/",
        "local-zone": "europe-west4-a", "regional": "true", "network-name": network, "node-tags": "node",
    }  # fmt: skip
    file.write_text("[global]\n" + "".join(f"{name} = {value}\n" for name, value in settings.items()))
    return file

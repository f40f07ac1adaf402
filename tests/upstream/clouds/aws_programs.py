"""Starts upstream's programs for AWS against the double. What they would ask of other hosts ends at a closed port of loopback."""

from __future__ import annotations

import os
import subprocess
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest

from moorings_labs.clouds.aws import ADMINISTRATOR_KEY, AwsDouble

UPSTREAM = Path(__file__).parents[3] / "build" / "upstream"
CLUSTER = "test"
SERVICES = ("EC2", "Elastic Load Balancing", "Elastic Load Balancing v2", "KMS")


class Program:
    """A program that runs until `close`, with its log in a directory."""

    def __init__(self, name: str, directory: Path, arguments: Sequence[str], path: Path | None = None, **environment: str) -> None:
        path = path or UPSTREAM / name
        if not path.exists():
            pytest.fail(f"{name} is not built; `scripts/upstream.sh {name}` builds it")
        self.log = directory / f"{name}.log"
        with self.log.open("wb") as log:
            own = {**os.environ, "HOME": str(directory), **environment}
            self._process = subprocess.Popen([path, *arguments], stdout=log, stderr=log, stdin=subprocess.DEVNULL, env=own)

    def until(self, what: str, condition: Callable[[], Any], seconds: float = 60) -> Any:
        """Wait for a condition and return what it returned; fail with the log's end where the program has ended or it takes too long."""
        end = time.monotonic() + seconds
        while not (found := condition()):
            if self._process.poll() is not None or time.monotonic() > end:
                pytest.fail(f"not so: {what}; the log of {self.log.stem} ends:\n{self.log.read_text(errors='replace')[-6000:]}")
            time.sleep(0.05)
        return found

    def close(self) -> None:
        """End it."""
        self._process.terminate()
        try:
            self._process.wait(15)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()


def endpoints(double: AwsDouble, url: str = "") -> dict[str, str]:
    """Return variables that lead every service of the SDK to the double. url: of a proxy before it."""
    names = ("AWS_ENDPOINT_URL", "AWS_EC2_ENDPOINT", "AWS_SAGEMAKER_ENDPOINT")
    return {**dict.fromkeys(names, url or double.url), "AWS_REGION": double.region, "AWS_ACCESS_KEY_ID": ADMINISTRATOR_KEY}


def cloud_config(directory: Path, double: AwsDouble, url: str = "") -> Path:
    """Write the configuration of controllers that run outside of AWS, so that they ask for no machine of their own."""
    subnet = min(double.ec2.describe_subnets(), key=lambda each: each.availability_zone)
    tables = double.ec2.describe_route_tables()
    lines = ["[Global]", f"Region = {double.region}", f"VPC = {subnet.vpc_id}", f"SubnetID = {subnet.id}"]
    lines += [f"KubernetesClusterID = {CLUSTER}", f"RouteTableID = {tables[0].id}"]
    for number, service in enumerate(SERVICES):
        lines += [f'[ServiceOverride "{number}"]', f'Service = "{service}"', f"Region = {double.region}", f"URL = {url or double.url}"]
        names = {"EC2": "ec2", "KMS": "kms"}
        lines += [f"SigningRegion = {double.region}", f"SigningName = {names.get(service, 'elasticloadbalancing')}"]
    file = directory / "aws.conf"
    file.write_text("\n".join(lines) + "\n")
    return file

"""Runs the Gateway API's suite against a lab. Flags and timeouts: utils/flags and utils/config of sigs.k8s.io/gateway-api/conformance."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from importlib.metadata import version
from pathlib import Path

from moorings_labs.cluster import Cluster
from tests.conformance.images import UPSTREAM

from . import surroundings
from .outcomes import ROOT

PROGRAM = UPSTREAM / "gateway-conformance.test"
RESULTS = UPSTREAM.parent / "conformance-gateway"
PROFILES = ("GATEWAY-HTTP", "GATEWAY-GRPC", "GATEWAY-TLS", "GATEWAY-TCP", "GATEWAY-UDP")
IMPLEMENTATION = {"organization": "moorings", "project": "moorings", "url": "https://moorings.dev", "contact": "https://moorings.dev"}
WAITS = (
    "gatewayMustHaveAddress",
    "gatewayMustHaveCondition",
    "gatewayStatusMustHaveListeners",
    "gatewayListenersMustHaveConditions",
    "listenerSetMustHaveCondition",
    "listenerSetListenersMustHaveConditions",
    "gwcMustBeAccepted",
    "httpRouteMustNotHaveParents",
    "httpRouteMustHaveCondition",
    "tlsRouteMustHaveCondition",
    "tcpRouteMustHaveCondition",
    "udpRouteMustHaveCondition",
    "routeMustHaveParents",
    "latestObservedGenerationSet",
    "maxTimeToConsistency",
)
"""Each ends when its condition holds, so its bound costs only a test that fails"""
MOST_PATIENCE = 30
"""Seconds: the suite's limit of maxTimeToConsistency for a conformant implementation"""


@dataclass(frozen=True, slots=True)
class Run:
    """pattern: Go's regular expression for the tests' names, or all; patience: seconds for each of WAITS; minutes: for all."""

    pattern: str
    patience: int
    minutes: int
    procs: int
    clean_up: bool
    results: Path

    @property
    def report(self) -> Path:
        """The suite's report knows nothing of tests that a pattern left out, and calls the rest a success."""
        return self.results / ("report-partial.yaml" if self.pattern else "report.yaml")


def output(lab: Cluster, run: Run) -> Iterator[str]:
    """Run the suite, and yield its lines as they are written to the log."""
    run.results.mkdir(parents=True, exist_ok=True)
    run.report.unlink(missing_ok=True)
    environment = {**os.environ, "KUBECONFIG": str(lab.kubeconfig), "NO_PROXY": "*", "no_proxy": "*"}
    command = [str(PROGRAM), *_flags_of_go(run), *_flags_of_suite(lab, run)]
    with (
        (run.results / "log").open("w", buffering=1) as log,
        subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace", env=environment) as process,
    ):
        try:
            for framed in process.stdout:
                line = framed.translate(_NO_FRAMING)
                log.write(line)
                yield line
        finally:
            process.kill()


_NO_FRAMING = dict.fromkeys(b"\x0e\x0f\x16")


def _flags_of_go(run: Run) -> list[str]:
    """With `test2json` a subtest's end is printed at once, and not with its parent's."""
    pattern = f"^{ROOT}$/({run.pattern})" if run.pattern else f"^{ROOT}$"
    return ["-test.v=test2json", f"-test.run={pattern}", f"-test.timeout={run.minutes}m", f"-test.parallel={run.procs}"]


def _flags_of_suite(lab: Cluster, run: Run) -> list[str]:
    """Given no features, the suite takes them from the GatewayClass."""
    options = run.results / "options.json"
    options.write_text(json.dumps({"timeoutConfig": _timeouts(run.patience)}))
    usable, unusable = surroundings.addresses(lab)
    flags = IMPLEMENTATION | {"version": version("moorings"), "report-output": run.report, "conformance-options-file": options}
    flags |= {"gateway-class": "moorings", "conformance-profiles": ",".join(PROFILES), "cleanup-base-resources": run.clean_up}
    flags |= {"usable-address": usable, "unusable-address": unusable}
    return [f"-{name}={value}" for name, value in flags.items()]


def _timeouts(patience: int) -> dict[str, str]:
    """Some twenty pods start at once for namespacesMustBeReady; a request has to outlast the delays that tests of timeouts ask for."""
    others = {"namespacesMustBeReady": f"{max(30, 3 * patience)}s", "requestTimeout": "5s", "defaultPollInterval": "50ms"}
    return dict.fromkeys(WAITS, f"{patience}s") | others

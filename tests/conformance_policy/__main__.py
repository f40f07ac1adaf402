"""`make conformance-policy`: the conformance suite of ClusterNetworkPolicy against a lab, with its experimental features.

The CRD is installed after the agents have started. On a kernel without SCTP sockets, tests/upstream/rawsctp sends the SCTP probes.
`python -m tests.vm policy` runs the tests of SCTP with real sockets, on Debian's kernel.
"""

from __future__ import annotations

import argparse
import os
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_labs.cluster import Cluster
from moorings_labs.image.image_archive import Image, write_archive
from moorings_labs.pytest_plugin import make
from tests.conformance.images import TESTS, UPSTREAM
from tests.conformance.suite import LOAD_SECONDS
from tests.conformance_gateway import outcomes
from tests.conformance_gateway.outcomes import PASSED, ROOT

LAB = Path(__file__).with_name("lab.yaml")
PROGRAM = UPSTREAM / "policy-conformance.test"
CRD = UPSTREAM / "policy-conformance.test-crds/experimental/policy.networking.k8s.io_clusternetworkpolicies.yaml"
LOG = UPSTREAM.parent / "conformance-policy/log"
IMAGE = f"{TESTS}/agnhost:2.45"
LONGEST = "Gress|InlineCIDR|SCTP"
PARTS = ((f"Admin.*({LONGEST})", ""), (f"Baseline.*({LONGEST})", ""), ("Admin", LONGEST), ("Baseline", LONGEST))
"""Which tests each runs, and which of those it leaves out. Each takes about five minutes"""
NO_FRAMING = dict.fromkeys(b"\x0e\x0f\x16")
BASH = '#!/bin/sh\nexec /bin/sh "$@"\n'
"""The manifests use bash only to start one command"""


def main() -> None:
    """Run the tests and report. Exit code 1 unless all passed: a skipped one counts as failed."""
    options = _options()
    with _lab(options) as lab:
        if not all(IMAGE in str(node["status"].get("images")) for node in lab.get("nodes")["items"]):
            _load_image(lab)
        lab.kubectl("apply", "--server-side", "-f", str(CRD))
        lab.kubectl("wait", "--for=condition=Established", "--timeout=120s", "-f", str(CRD))
        ended = {}
        for outcome in outcomes.read(_output(lab, options)):
            print(outcome if outcome.state != PASSED else f"{PASSED} {outcome.name} ({outcome.seconds:.0f}s)", flush=True)
            ended[outcome.name] = outcome
    complaints = outcomes.complaints(ended)
    print(*complaints, f"{outcomes.count(ended)}; SCTP by {'the kernel' if _has_sctp() else 'raw sockets'}; log in {LOG}", sep="\n")
    sys.exit(1 if complaints or any(outcome.state != PASSED for outcome in ended.values()) else 0)


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.conformance_policy")
    parser.add_argument("--focus", metavar="REGEX", default=".", help="run the tests whose short names match")
    parser.add_argument("--part", metavar="I/N", default="1/1", help=f"run one of {len(PARTS)} parts")
    parser.add_argument("--sctp", action="store_true", help="require SCTP sockets; without --focus, run the four tests of SCTP")
    parser.add_argument("--lab", metavar="NAME", default="", help="run on this lab, which is up, and leave the suite's pods in it")
    parser.add_argument("--minutes", type=int, default=90, help="the bound of the run")
    options = parser.parse_args()
    if not PROGRAM.exists():
        parser.error(f"no {PROGRAM}: `make conformance-policy` builds it")
    if options.sctp and not _has_sctp():
        parser.error("this kernel has no SCTP sockets: use `python -m tests.vm policy`")
    if options.sctp and options.focus == ".":
        options.focus = "SCTP"
    options.skip = ""
    part, parts = map(int, options.part.split("/"))
    if parts not in (1, len(PARTS)):
        parser.error(f"--part: there are {len(PARTS)} parts")
    if parts > 1 and options.focus == ".":
        options.focus, options.skip = PARTS[part - 1]
    return options


def _has_sctp() -> bool:
    try:
        socket.socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_SCTP).close()
    except OSError:
        return False
    return True


@contextmanager
def _lab(options: argparse.Namespace) -> Iterator[Cluster]:
    if options.lab:
        yield Cluster(options.lab)
        return
    name = f"policy{os.getpid()}"
    watchdog = make(name, LAB)
    try:
        yield Cluster(name)
    finally:
        watchdog.act()


def _load_image(lab: Cluster) -> None:
    files = {"agnhost": UPSTREAM / "raw-sctp", "agnhost-upstream": UPSTREAM / "agnhost"}
    with tempfile.TemporaryDirectory() as directory:
        bash = Path(directory) / "bash"
        bash.write_text(BASH)
        bash.chmod(0o755)
        archive = Path(directory) / "image.tar"
        write_archive(archive, Image((IMAGE,), ("pause",), ("/agnhost",), files | {"bin/bash": bash}))
        lab.moorings("image", "load", str(archive), timeout=LOAD_SECONDS)


def _output(lab: Cluster, options: argparse.Namespace) -> Iterator[str]:
    """Run the suite, and yield its lines as they are written to the log."""
    LOG.parent.mkdir(exist_ok=True)
    environment = {**os.environ, "KUBECONFIG": str(lab.kubeconfig), "NO_PROXY": "*", "no_proxy": "*"}
    command = [str(PROGRAM), "-test.v=test2json", f"-test.run=^{ROOT}$/({options.focus})", f"-test.timeout={options.minutes}m"]
    command += ["-all-features", "-cleanup-base-resources=false", *([f"-test.skip=^{ROOT}$/({options.skip})"] if options.skip else ())]
    with (
        LOG.open("w", buffering=1) as log,
        subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace", env=environment) as process,
    ):
        try:
            for framed in process.stdout:
                line = framed.translate(NO_FRAMING)
                log.write(line)
                yield line
        finally:
            process.kill()


if __name__ == "__main__":
    main()

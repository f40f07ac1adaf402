"""A real BIND for tests: Debian's, on a loopback port of its own, with one zone. It answers DNS cookies, as it does by default."""

from __future__ import annotations

import os
import socket
import subprocess
import time
from pathlib import Path

import dns.exception
import dns.message
import dns.query

from moorings_core.base import patience

PACKAGE = Path(__file__).parents[2] / "build/bind"
"""Where set-up unpacks Debian's package"""
STARTS_WITHIN = 90.0
CONFIGURATION = """
options {{
    directory "{directory}"; pid-file none; session-keyfile none; managed-keys-directory "{directory}";
    listen-on port {port} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }};
    recursion no; dnssec-validation no; empty-zones-enable no; minimal-responses no; rrset-order {{ order fixed; }};
    {options}
}};
controls {{ }};
zone "{zone}" {{ type primary; file "{directory}/zone"; }};
"""
HEAD = """$TTL 300
@ IN SOA ns hostmaster 1 3600 600 86400 60
@ IN NS ns
ns IN A 192.0.2.53
"""


class Bind:
    """An authoritative server; records are lines of a zone file below SOA and NS."""

    def __init__(self, directory: Path, zone: str, records: str, options: str = "") -> None:
        assert PACKAGE.exists(), "BIND is missing: run scripts/setup.sh tests"
        self._log = directory / "log"
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            self.port = int(probe.getsockname()[1])
        (directory / "zone").write_text(HEAD + records)
        file = directory / "named.conf"
        file.write_text(CONFIGURATION.format(directory=directory, port=self.port, zone=zone, options=options))
        with self._log.open("wb") as log:
            command = [str(PACKAGE / "usr/sbin/named"), "-f", "-g", "-n", "1", "-c", str(file)]
            libraries = ":".join(map(str, PACKAGE.glob("usr/lib/*")))
            environment = {**os.environ, "LD_LIBRARY_PATH": libraries}
            self._process = subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL, env=environment)
        deadline = patience.Deadline(STARTS_WITHIN)
        while not self._answers(zone):
            assert self._process.poll() is None and not deadline.has_passed, self._log.read_text()

    def _answers(self, zone: str) -> bool:
        try:
            return bool(dns.query.udp(dns.message.make_query(zone, "SOA"), "127.0.0.1", timeout=0.1, port=self.port).answer)
        except (dns.exception.Timeout, OSError):
            time.sleep(0.02)
            return False

    def close(self) -> None:
        """End it."""
        self._process.terminate()
        self._process.wait(20)

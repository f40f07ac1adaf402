"""Hosts with systemd-resolved: the servers behind its stub, as it writes them itself."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from moorings_core.config.resolv_conf import read_resolv_conf, upstream_resolv_conf
from moorings_proxy.dns.upstreams import ResolvConf

HERE = Path(__file__).parents[3]
SCRIPT = """
set -e
mount -t tmpfs tmpfs /run
mkdir -p /run/systemd/resolved.conf.d
printf '[Resolve]\\nDNS=%s\\n' "$2" > /run/systemd/resolved.conf.d/test.conf
{ grep -v ^systemd-resolve: /etc/passwd; echo systemd-resolve:x:990:990::/:/usr/sbin/nologin; } > /run/passwd
{ grep -v ^systemd-resolve: /etc/group; echo systemd-resolve:x:990:; } > /run/group
mount --bind /run/passwd /etc/passwd
mount --bind /run/group /etc/group
"$1" & resolved=$!
until [ -s /run/systemd/resolve/stub-resolv.conf ] && [ -s /run/systemd/resolve/resolv.conf ]; do kill -0 $resolved; sleep 0.02; done
cp /run/systemd/resolve/*.conf "$3"
kill $resolved
wait $resolved || true
"""


def resolved(directory: Path, servers: str) -> tuple[Path, Path]:
    """Run systemd-resolved in namespaces of its own; return what it writes: the file with its stub, and the one with the servers."""
    program = shutil.which("systemd-resolved", path=f"{HERE}/build/bin:/usr/lib/systemd:{os.environ['PATH']}")
    assert program, "systemd-resolved is missing: run scripts/setup.sh tests"
    command = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "sh", "-c", SCRIPT, "sh", program, servers, str(directory)]
    subprocess.run(command, check=True, timeout=30, capture_output=True)
    return directory / "stub-resolv.conf", directory / "resolv.conf"


@pytest.mark.netns
def test_the_servers_behind_the_stub_are_asked_and_given_to_pods(tmp_path):
    stub, real = resolved(tmp_path, "192.0.2.53 2001:db8::53")
    assert read_resolv_conf(stub)[0] == ("127.0.0.53",)
    upstreams = ResolvConf(stub, ["192.0.2.1"], real)
    assert upstreams() == [("192.0.2.53", 53), ("2001:db8::53", 53)]
    assert read_resolv_conf(upstream_resolv_conf(stub, real)) == (("192.0.2.53", "2001:db8::53"), (), ())
    stub.write_text("nameserver 192.0.2.99\n")  # the administrator's own file in its place
    assert upstreams() == [("192.0.2.99", 53)]

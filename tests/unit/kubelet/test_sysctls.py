"""Sysctls of pods: the kubelet's safe ones, those that the cluster file allows, and none of a namespace that is the node's."""

import re
import subprocess
from pathlib import Path
from shutil import which

import pytest

from moorings_core.kubernetes.kubelet import sysctls

from .builders import pod


def refused(name, unsafe=(), **spec):
    found = sysctls.refusal(pod(securityContext={"sysctls": [{"name": name, "value": "1"}]}, **spec), sysctls.allowed(unsafe))
    return found and found[1]


@pytest.mark.full_setup
def test_the_safe_ones_are_upstreams():
    cache = subprocess.run(["go", "env", "GOMODCACHE"], capture_output=True, text=True, check=False).stdout.strip() if which("go") else ""
    source = Path(cache) / "k8s.io/kubernetes@v1.37.2/pkg/kubelet/sysctl/safe_sysctls.go"
    if not cache or not source.exists():
        pytest.skip("upstream's source is not on this machine: scripts/upstream.sh e2e.test brings it")
    assert set(re.findall(r'name:\s+"([^"]+)"', source.read_text())) == set(sysctls.SAFE)


@pytest.mark.parametrize(
    ("name", "unsafe", "spec", "message"),
    [
        ("net.ipv4.tcp_syncookies", (), {}, None),
        ("net/ipv4/tcp_syncookies", (), {}, None),
        ("net.ipv4.tcp_syncookies", (), {"hostNetwork": True}, '"net.ipv4.tcp_syncookies" not allowed with host Net enabled'),
        ("kernel.shm_rmid_forced", (), {"hostIPC": True}, '"kernel.shm_rmid_forced" not allowed with host IPC enabled'),
        ("kernel.msgmax", (), {}, '"kernel.msgmax" not allowlisted'),
        ("kernel.msgmax", ("kernel.msg*",), {}, None),
        ("net.core.somaxconn", ("net.core.somaxconn",), {}, None),
        ("net.core.somaxconn2", ("net.core.somaxconn",), {}, '"net.core.somaxconn2" not allowlisted'),
        ("vm.swappiness", ("vm.*",), {}, '"vm.swappiness" not allowlisted'),
        ("user.max_user_namespaces", ("user.*",), {}, '"user.max_user_namespaces" not allowed with host User enabled'),
        ("user.max_user_namespaces", ("user.*",), {"hostUsers": False}, None),
    ],
)
def test_forbidden_sysctls_are_rejected_with_upstreams_message(name, unsafe, spec, message):
    assert refused(name, unsafe, **spec) == (f"forbidden sysctl: {message}" if message else None)

"""containerd 2, which Ubuntu 26.04 and Fedora have."""

import os
import subprocess

import pytest

from tests.support.installed import ROOT

from . import scripts

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]
VERSION = f"""
kubectl --kubeconfig "$(moorings kubeconfig {scripts.LAB})" get nodes -o wide | grep -E "containerd://v?2"
"""


def test_a_lab_passes():
    variables = os.environ | {"PATH": f"{ROOT}/build/upstream/containerd-2:{os.environ['PATH']}"}
    subprocess.run(["sh", "-c", scripts.checked(also=VERSION)], env=variables, check=True, timeout=800)

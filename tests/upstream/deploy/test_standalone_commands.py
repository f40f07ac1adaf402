"""`moorings cni serve` and `moorings proxy` as processes beside upstream's kubelet, without the chart."""

import subprocess
import sys
from contextlib import ExitStack

import pytest

from moorings_labs import layout
from moorings_labs.node import node_namespaces
from tests.support import upstream_versions

from .upstream_cluster import HOSTS, PODS, SERVICES, cluster_file

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]


def test_they_pass_the_check(make_lab, lab_kubernetes, tmp_path):
    (tmp_path / "dns.yaml").write_text(f"services: {{CIDRs: [{SERVICES}]}}")
    with ExitStack() as stack:
        lab = make_lab(cluster_file(lab_kubernetes or upstream_versions.NEWEST, tmp_path))
        for host in HOSTS:
            inside = [*node_namespaces.enter(layout.find(lab.name), host), sys.executable, "-m", "moorings_core.cli"]
            for words in (["cni", "serve", f"--inside={PODS}"], ["proxy", f"--cluster-cidr={PODS}", f"--dns-config={tmp_path}/dns.yaml"]):
                stack.enter_context(subprocess.Popen([*inside, *words, f"--kubeconfig={lab.kubeconfig}"]))
        stack.callback(lab.moorings, "down")  # first, which ends them
        lab.kubectl("wait", "nodes", "--all", "--for=condition=Ready", "--timeout=120s", timeout=140)
        lab.moorings("check", "--settle=60", *(f"--only={name}" for name in ("pods", "service", "nodeport", "dns", "policy")), timeout=600)

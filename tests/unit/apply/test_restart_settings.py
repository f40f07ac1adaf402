"""Each section that needs a restart can be carried from one cluster file into another."""

import pytest

from moorings_core.clusters.restarts.settings import OF_AGENTS, OF_SERVERS, differing, settings_of, with_settings
from moorings_core.swaps.choice import config_of

BEFORE = "lab: {nodes: [{count: 1}]}"
AFTER = """
addons: [{name: uname, backend: kernels}]
kubelet: {seccompDefault: true}
runtime: {backend: containerd, parameters: {socket: /run/other.sock}}
server:
  audit: {keep: 77}
  backups: {to: /backups}
  clusterBackups: {to: /repository}
  address: 192.0.2.9
  certificateNames: [api.example.com]
  oidc: [{issuer: "https://id.example", clientID: moorings}]
  podSecurity: {enforce: restricted}
  encryption: {resources: [secrets, configmaps]}
  run: [api]
  scheduler: packing
  featureGates: {GenericWorkload: true}
lab:
  nodes: [{count: 1}, {count: 3, runtime: simulated}]
  simulation: {podCIDRs: [10.192.0.0/12]}
"""


@pytest.mark.parametrize("section", sorted({*OF_SERVERS, *OF_AGENTS}))
@pytest.mark.parametrize(("own", "stored"), [(BEFORE, AFTER), (AFTER, BEFORE)], ids=["set", "unset"])
def test_a_carried_section_no_longer_differs(section, own, stored):
    assert differing(config_of(own), config_of(stored), [section])
    carried = with_settings(own, settings_of(stored, [section]))
    assert differing(config_of(carried), config_of(stored), [section]) == []

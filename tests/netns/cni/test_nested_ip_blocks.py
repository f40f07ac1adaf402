"""The kernel takes ipBlocks that lie in and beside each other, in whatever order they come and go."""

import random
from contextlib import closing

import pytest

from moorings_cni.network_policy.incremental_compiler import Compiler
from moorings_cni.network_policy.kernel_table import Table
from moorings_cni.network_policy.model import pod_of, policy_of
from moorings_cni.network_policy.pod_index import LocalPod
from moorings_core.kernel import nftables
from moorings_core.kernel.namespaces import call_in_new
from moorings_core.ports.objects import Key

pytestmark = [pytest.mark.netns, pytest.mark.slow]
CIDRS = (
    "0.0.0.0/0",
    "10.99.59.0/24",
    "10.99.59.11/32",
    "10.99.59.12/32",
    "10.99.59.255/32",
    "10.0.0.0/8",
    "::/0",
    "fd00::/8",
    "fd00::1/128",
)


def change_blocks():
    lot = random.Random(1)
    compiler = Compiler()
    compiler.set_namespace("x", {})
    metadata = {"name": "a", "namespace": "x", "uid": "a"}
    compiler.set_pod(Key("x", "a"), pod_of({"metadata": metadata, "status": {"podIPs": [{"ip": "10.64.0.1"}]}}))
    compiler.set_local(Key("x", "a"), LocalPod("a", ("10.64.0.1",)))
    with closing(Table()) as table:
        table.sync(compiler.elements())
        for _ in range(40):
            key = Key("x", lot.choice("pq"))
            rules = [{"from": [{"ipBlock": {"cidr": cidr}} for cidr in lot.sample(CIDRS, lot.randint(1, 4))]}]
            compiler.set_policy(key, policy_of({"metadata": key._asdict(), "spec": {"podSelector": {}, "ingress": rules}}))
            table.change(compiler.changes())
        saved = table.adopt()
        nftables.run_sync("flush ruleset")
        table.sync(saved)
        return table.sync(compiler.elements())


def test_every_change_is_accepted_and_so_is_a_dump_of_the_result():
    assert call_in_new(change_blocks) == 0

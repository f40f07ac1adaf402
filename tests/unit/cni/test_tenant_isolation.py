"""Bad policies allow nothing, no address of a pod is left open, and one namespace can't displace another."""

import pytest
from tests.unit.cni.policy_support import Kernel, parsed

from moorings_cni import veth
from moorings_cni.ipam import Ipam
from moorings_cni.journal import Journal
from moorings_cni.network_policy.incremental_compiler import Compiler
from moorings_cni.network_policy.local_pods import LocalPods
from moorings_cni.network_policy.model import Pod
from moorings_cni.network_policy.size_limits import MAX_BLOCKS_WITH_EXCEPT, within_limits
from moorings_core.ports.network import AttachmentKey, PodRequest
from moorings_core.ports.objects import Key


def attachment(pod, sandbox, address, uid="", slot=1):
    return veth.plan(PodRequest(AttachmentKey(sandbox, "eth0"), "/none", pod, uid), slot, [address], 1500)


def denying():
    compiler = Compiler()
    compiler.set_policy(Key("x", "deny"), parsed("x", "deny", {"podSelector": {}}))
    return compiler, LocalPods(compiler)


def is_open(compiler, address):
    return Kernel(compiler.elements()).passes("192.0.2.1", address, 6, 80)


@pytest.mark.parametrize(
    "spec",
    [
        {"podSelector": {"matchExpressions": [{"key": "a", "operator": "Like"}]}, "ingress": [{}]},
        {"policyTypes": ["Sideways"], "ingress": [{}]},
        {"ingress": [{"from": [{}]}]},
        {"ingress": [{"from": [{"serviceAccountSelector": {}}]}]},
        {"ingress": [{"from": [{"ipBlock": {"except": []}}]}]},
        {"ingress": [{"fromNodes": ["a"]}]},
        {"ingress": [{"ports": [{"port": 90, "endPort": 80}]}]},
        {"ingress": [{"ports": [{"portSet": "web"}]}]},
    ],
)
def test_an_unreadable_policy_isolates_and_allows_nothing(spec):
    policy = parsed("x", "p", spec)
    assert policy.problem and not policy.ingress and "Ingress" in policy.types
    assert policy.selects(Pod(Key("x", "a"), frozenset(), {}))


def test_only_the_policy_that_exceeds_its_namespaces_limit_is_closed():
    def spec(first, count):
        blocks = [{"ipBlock": {"cidr": "::/0", "except": [f"fd00:{number}::/32"]}} for number in range(first, first + count)]
        return {"ingress": [{"from": blocks}]}

    large = spec(1, MAX_BLOCKS_WITH_EXCEPT)
    policies = [parsed("x", "large", large), parsed("x", "small", spec(0, 1)), parsed("y", "large", large)]
    assert [policy.key for policy in within_limits(policies) if not policy.ingress] == [Key("x", "large")]


def test_an_address_that_passes_to_another_pod_stays_isolated():
    compiler, local = denying()
    for number in range(20):
        pod = attachment(f"x/p{number}", f"c{number}", "10.64.1.1")
        local.add(pod)
        assert not is_open(compiler, "10.64.1.1")
        local.remove(pod)
    assert is_open(compiler, "10.64.1.1")


@pytest.mark.parametrize("uid", ["first", "successor"])
def test_a_second_attachment_of_a_name_does_not_open_the_first(uid):
    compiler, local = denying()
    second = attachment("x/a", "c2", "10.64.1.2", uid)
    local.add(attachment("x/a", "c1", "10.64.1.1", "first"))
    local.add(second)
    assert not is_open(compiler, "10.64.1.1") and not is_open(compiler, "10.64.1.2")
    local.remove(second)
    assert not is_open(compiler, "10.64.1.1") and is_open(compiler, "10.64.1.2")


def test_short_lived_pods_do_not_take_another_namespaces_sticky_address(tmp_path):
    ipam = Ipam(Journal(tmp_path / "journal"), "boot", sticky=True)
    ipam.use(["10.64.1.0/29"])

    def come_and_go(pod):
        key = AttachmentKey(pod, "eth0")
        slot, (address,) = ipam.reserve(key, pod=pod)
        ipam.record(attachment(pod, pod, address, slot=slot))
        ipam.release(key)
        return address

    sticky = come_and_go("db/postgres-0")
    assert sticky not in {come_and_go(f"jobs/j{number}") for number in range(30)}
    assert come_and_go("db/postgres-0") == sticky

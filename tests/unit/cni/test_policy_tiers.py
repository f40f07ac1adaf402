"""ClusterNetworkPolicy: the compiled elements against the slow reference, after any sequence of changes; and what fails closed."""

import asyncio
import random
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parent))

from policy_support import NAMES, NAMESPACES, Kernel, address, parsed, wire_up
from tests.support.policy_objects import ALL, cluster_policy, namespaces, rule, tcp

from moorings_cni.network_policy import cluster_elements, static_rules
from moorings_cni.network_policy.cluster_model import CLUSTER_POLICIES, VERSIONS, cluster_policy_of, node_of
from moorings_cni.network_policy.cluster_watch import served_version
from moorings_cni.network_policy.incremental_compiler import CLUSTER_WIDE, Compiler
from moorings_cni.network_policy.model import NamedPort, Pod
from moorings_cni.network_policy.pod_index import LocalPod
from moorings_cni.network_policy.size_limits import ClusterTooLarge
from moorings_cni.network_policy.trace_verdict import ClusterRules, Endpoint, evaluate
from moorings_core.ports.errors import Forbidden, NotFound
from moorings_core.ports.objects import Key

KEYS = [Key(namespace, name) for namespace in NAMESPACES for name in NAMES]
PORTS = range(79, 85)
OTHERS = ("192.0.2.1", "192.0.2.2", "198.51.100.1", "10.64.1.0", "10.64.1.99")
PROTOCOLS = {"TCP": 6, "UDP": 17, "": 1}


class TieredKernel(Kernel):
    """Adds the chains `cluster_*` of `static_rules`, for new connections."""

    def _side(self, side, mine, other, protocol, port):
        key = static_rules.address(mine)[1]
        peer = static_rules.address(other)[1]
        verdict = self._verdict(side, key, peer, protocol, port) if key in self._set(f"cluster_{side}4") else b""
        if b"done" in verdict or b"deny" in verdict:
            return b"done" in verdict or key + peer in self._set(f"cluster_{side}_self4")
        return super()._side(side, mine, other, protocol, port)

    def _verdict(self, side, key, peer, protocol, port):
        maps = Kernel({name.removeprefix("cluster_"): items for name, items in self.elements.items() if name.startswith("cluster_")})
        resolved = maps._set("resolved4").get(key + peer) if side == "out" else None
        number = resolved or maps._set("peer4").get(peer) or maps._block(4, peer)
        tail = static_rules.port_key(protocol, port)
        point = key + static_rules.class_key(int.from_bytes(number, "little"), interval=True) + tail
        ranges = [verdict for both, verdict in maps._set(f"{side}_range4").items() if both[:16] <= point <= both[16:]]
        assert len(ranges) <= 1, "the kernel refuses ranges that overlap"
        return maps._set(f"{side}_port4").get(key + number + tail) or b"".join(ranges) or maps._set(f"{side}_all4").get(key + number, b"")


def some_pods(lot):
    pods = {"namespaceSelector": lot.choice([{}, {"matchLabels": {"ns": "y"}}]), "podSelector": {"matchLabels": {"pod": lot.choice(NAMES)}}}
    return lot.choice([ALL, namespaces(lot.choice(NAMESPACES)), {"pods": pods}])


def some_rule(lot, side):
    action = lot.choice(["Accept", "Deny", "Pass"])
    peers = [some_pods(lot), some_pods(lot)]
    first = lot.choice(PORTS)
    ports = [tcp(first), {lot.choice(["tcp", "udp"]): {"destinationPort": {"range": {"start": first, "end": first + lot.randint(1, 3)}}}}]
    if side == "to" and lot.random() < 0.6:
        peers += [{"networks": [lot.choice(["0.0.0.0/0", "192.0.2.0/24", "10.64.1.0/24"])]}, {"nodes": {"matchLabels": {"role": "db"}}}]
        peers += [{"domainNames": [lot.choice(["a.test", "*.test", "*.a.test"])]}] * 3 if action == "Accept" else []
    else:
        ports.append({"destinationNamedPort": "http"})
    return rule(action, side, None, *lot.sample(ports, lot.randint(0, 2))) | {side: lot.sample(peers, lot.randint(1, 2))}


class Cluster:
    """What the API has, and a compiler that is told each change. The kernel gets only the differences."""

    def __init__(self, lot):
        self.lot = lot
        self.compiler = Compiler()
        self.kernel = {}
        self.labels, self.pods, self.policies, self.tiers, self.nodes, self.names = {}, {}, {}, {}, {}, {}
        for key in KEYS:
            self.change_namespace(key)
            self.change_pod(key)
            wire_up(self.compiler, self.pods[key])

    def change_namespace(self, key):
        self.labels[key.namespace] = {"ns": self.lot.choice([key.namespace, "y"])}
        self.compiler.set_namespace(key.namespace, self.labels[key.namespace])

    def change_pod(self, key):
        ports = self.lot.choice([(), (NamedPort("http", self.lot.choice(["TCP", "UDP"]), self.lot.choice(PORTS)),)])
        self.pods[key] = Pod(key, frozenset({"u"}), {"pod": self.lot.choice(NAMES)}, (address(*key),), ports)
        self.compiler.set_pod(key, self.pods[key])

    def change_policy(self, key):
        rules = self.lot.choice([{"ingress": [{}]}, {"egress": [{"ports": [{"port": 80}]}]}, {}])
        self.policies[key] = parsed(*key, {"podSelector": {"matchLabels": {"pod": key.name}}, **rules}) if self.lot.random() < 0.7 else None
        self.compiler.set_policy(key, self.policies[key])

    def change_tier(self, key):
        lot = self.lot
        rules = {field: [some_rule(lot, side) for _ in range(lot.randint(0, 3))] for field, side in (("ingress", "from"), ("egress", "to"))}
        obj = cluster_policy(str(key), lot.choice(["Admin", "Baseline"]), lot.randint(0, 2), some_pods(lot), rules)
        self.tiers[key] = cluster_policy_of(obj) if lot.random() < 0.8 else None
        assert not self.tiers[key] or not self.tiers[key].problems
        self.compiler.set_cluster_policy(str(key), self.tiers[key])

    def change_node(self, key):
        metadata = {"name": key.name, "labels": {"role": self.lot.choice(["db", "web"])}}
        status = {"addresses": [{"type": "ExternalIP", "address": self.lot.choice(OTHERS[:3])}]}
        self.nodes[key.name] = node_of({"metadata": metadata, "spec": {"podCIDRs": ["10.64.1.0/24"]}, "status": status})
        self.compiler.cluster.set_node(key.name, self.nodes[key.name])

    def change_names(self, key):
        pair = (address(*key), self.lot.choice([*OTHERS[:2], address("y", "a")]))
        self.names[pair] = {
            name: self.lot.random() < 0.8 for name in self.lot.sample(["a.test", "b.a.test", "test"], self.lot.randint(0, 2))
        }
        self.compiler.cluster.set_resolved(pair, self.names[pair])

    def commit(self):
        changes = self.compiler.changes()
        for name, keys in changes.delete.items():
            for key in keys:
                del self.kernel[name][key]
        for name, items in changes.add.items():
            assert self.kernel.setdefault(name, {}).keys().isdisjoint(items)
            self.kernel[name] |= items

    def allows(self, source, target, protocol, port):
        owners = {pod.addresses[0]: pod for pod in self.pods.values()}
        names = frozenset(name for name, is_fresh in self.names.get((source, target), {}).items() if is_fresh)
        ends = Endpoint(source, owners.get(source)), Endpoint(target, owners.get(target), names)
        rules = ClusterRules(list(filter(None, self.tiers.values())), self.nodes.values())
        return all(v.allowed for v in evaluate(*ends, protocol, port, list(filter(None, self.policies.values())), self.labels, rules))


@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 25))])
def test_after_every_change_the_elements_allow_exactly_what_the_tiers_allow(seed):
    lot = random.Random(seed)
    cluster = Cluster(lot)
    changes = [cluster.change_namespace, cluster.change_pod, cluster.change_policy, cluster.change_node]
    changes += [cluster.change_tier, cluster.change_names] * 3
    every = [*OTHERS, *(address(*key) for key in KEYS)]
    outcomes = set()
    for _ in range(25):
        for change in lot.choices(changes, k=lot.randint(1, 3)):
            change(lot.choice(KEYS))
        cluster.commit()
        for source, target in [*cluster.names, *((lot.choice(every), lot.choice(every)) for _ in range(40))]:
            protocol = lot.choice(list(PROTOCOLS))
            port = lot.choice(PORTS) if protocol else 0
            allowed = cluster.allows(source, target, protocol, port)
            assert TieredKernel(cluster.kernel).passes(source, target, PROTOCOLS[protocol], port) == allowed, (
                source,
                target,
                protocol,
                port,
            )
            outcomes.add(allowed)
    assert outcomes == {True, False}
    for key in KEYS:
        cluster.compiler.set_cluster_policy(str(key), None)
    cluster.commit()
    assert not [name for name, items in cluster.kernel.items() if items and name.startswith("cluster_")]


def with_policy(subject, **rules):
    cluster = Cluster(random.Random(0))
    for namespace in NAMESPACES:
        cluster.compiler.set_namespace(namespace, {"ns": namespace})
    cluster.compiler.set_cluster_policy("p", cluster_policy_of(cluster_policy("p", "Admin", 1, subject, rules)))
    return cluster.compiler


def passes(compiler, source, target, port=80):
    return TieredKernel(compiler.elements()).passes(address(*source), address(*target), 6, port)


@pytest.mark.parametrize(
    "broken",
    [
        rule("Pass", "to", {}),
        rule("Deny", "to", {"serviceAccounts": {}}),
        rule("Deny", "to", {"domainNames": ["a.test"]}),
        rule("Deny", "to", {"networks": ["10.0.0.0/33"]}),
        rule("Deny", "to", namespaces("z"), {}),
        rule("Deny", "to", namespaces("z"), tcp(70000)),
        rule("Deny", "to", {"namespaces": {"matchExpressions": [{"key": "ns", "operator": "in", "values": ["z"]}]}}),
        rule("Log", "to", namespaces("z")),
    ],
)
def test_an_unreadable_rule_denies_everything_unless_it_is_an_accept(broken):
    compiler = with_policy(namespaces("x"), egress=[broken])
    assert not passes(compiler, "xa", "ya") and passes(compiler, "ya", "xa")
    assert "p fails closed: rule #1" in compiler.cluster.problems[0]
    if "domainNames" not in broken["to"][0] and broken["action"] != "Log":
        compiler = with_policy(namespaces("x"), egress=[broken | {"action": "Accept"}, rule("Deny", "to", namespaces("z"))])
        assert passes(compiler, "xa", "ya") and not passes(compiler, "xa", "za")


def test_an_unreadable_subject_selects_all_pods():
    compiler = with_policy({}, ingress=[rule("Deny", "from", namespaces("z"))])
    assert not passes(compiler, "xa", "ya")


def test_a_pod_that_the_api_does_not_know_is_closed_only_where_a_policy_may_select_it():
    compiler = with_policy(namespaces("x"), egress=[rule("Deny", "to", namespaces("z"))])
    for namespace in "xy":
        compiler.set_local(Key(namespace, "a"), LocalPod("another", (address(namespace, "a"),)))
    assert not passes(compiler, "xa", "yb") and passes(compiler, "ya", "yb") and passes(compiler, "yb", "xa")


def test_policies_that_need_too_many_elements_fail_closed_until_one_changes(monkeypatch):
    monkeypatch.setattr(cluster_elements, "MAX_ELEMENTS", 20)
    compiler = with_policy(namespaces("x"), egress=[rule("Deny", "to", namespaces("z"), *map(tcp, range(100, 120, 2)))])
    with pytest.raises(ClusterTooLarge):
        compiler.elements()
    compiler.set_closed(CLUSTER_WIDE, "too large")
    assert not passes(compiler, "xa", "ya") and passes(compiler, "ya", "za")
    compiler.set_cluster_policy("p", None)
    assert passes(compiler, "xa", "ya") and not compiler.closed and not compiler.cluster.problems


class Api:
    """Authorizes before it looks for the resource, as API servers do."""

    def __init__(self, versions, *, is_allowed):
        self._versions = [resource.api_version for resource in versions]
        self._is_allowed = is_allowed

    async def list(self, resource, limit):
        if not self._is_allowed:
            raise Forbidden("no")
        await self.document(f"/apis/{resource.api_version}", {})

    async def document(self, path, query):
        if path.removeprefix("/apis/") not in self._versions:
            raise NotFound(path)
        return {"resources": [{"name": CLUSTER_POLICIES.plural}]}


def test_a_missing_right_matters_only_if_the_crd_is_installed():
    assert asyncio.run(served_version(Api([], is_allowed=False))) is None
    assert asyncio.run(served_version(Api(VERSIONS[1:], is_allowed=True))) == VERSIONS[1]
    with pytest.raises(Forbidden):
        asyncio.run(served_version(Api(VERSIONS, is_allowed=False)))

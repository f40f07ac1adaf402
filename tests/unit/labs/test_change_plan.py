"""A changed cluster file: each field with its old and new value, and how it is applied to a running lab."""

import pytest

from moorings_core.clusters.apply.change_plan import ApplyMethod, NotChangeable, labels, plan, require_possible
from moorings_core.config import load_text
from moorings_core.config.diff import changed_fields
from moorings_core.config.json_schema import schema
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.layout import Layout, State
from moorings_labs.lifecycle import lab_site

NODES = "lab: {nodes: [{name: server, roles: [server]}, {name: node-1, memory: 1Gi, labels: {zone: a}}]}"
PRESENT = ("server", "node-1")
BEFORE = f"storage: [{{name: local, default: true}}]\n{NODES}"


@pytest.mark.parametrize(
    ("after", "how", "words"),
    [
        (f"network: {{backend: routed}}\n{BEFORE}", ApplyMethod.SWAP, "network.backend: vxlan -> routed"),
        (f"services: {{backend: ebpf}}\n{BEFORE}", ApplyMethod.SWAP, "services.backend: nftables -> ebpf"),
        (
            BEFORE.replace("[{name: l", "[{name: fast, parameters: {fsType: xfs}}, {name: l"),
            ApplyMethod.SWAP,
            "storage[fast]: nothing -> {backend: image,",
        ),
        (
            BEFORE.replace("[{name: l", "[{name: tree, backend: btrfs}, {name: l"),
            ApplyMethod.SWAP,
            "storage[tree]: nothing -> {backend: btrfs,",
        ),
        (BEFORE.replace("true}", "false}"), ApplyMethod.SWAP, "storage[local].default: true -> false"),
        (BEFORE.replace("zone: a", "zone: b"), ApplyMethod.OBJECT, "lab.nodes[node-1].labels.zone: a -> b"),
        (
            BEFORE.replace("1Gi", "1536Mi"),
            ApplyMethod.NODE,
            "lab.nodes[node-1].memory: 1Gi -> 1536Mi: from its next start: `moorings node poweroff sea/node-1`",
        ),
        (
            BEFORE.replace("memory: 1Gi", 'memory: 1Gi, ports: ["8080:30080"]'),
            ApplyMethod.PORTS,
            "lab.nodes[node-1].ports: [] -> [127.0.0.1:8080:30080/tcp]",
        ),
        (f"network: {{mtu: 1300}}\n{BEFORE}", ApplyMethod.SWAP, "network.mtu: auto -> 1300"),
        (f"services: {{dns: {{upstreams: [192.0.2.1]}}}}\n{BEFORE}", ApplyMethod.SWAP, "services.dns.upstreams"),
        (f"services: {{dns: {{domain: a.b}}}}\n{BEFORE}", ApplyMethod.NEVER, "resolv.conf"),
        (f"gateway: {{backend: haproxy}}\n{BEFORE}", ApplyMethod.SWAP, "gateway.backend: none -> haproxy"),
        (f"cloud: {{parameters: {{password: tide}}}}\n{BEFORE}", ApplyMethod.SWAP, "cloud.parameters.password: nothing -> ..."),
        (f"cloud: {{backend: metal}}\n{BEFORE}", ApplyMethod.SWAP, "cloud.backend: none -> metal"),
        (f"server: {{audit: {{maxSize: 1Gi}}}}\n{BEFORE}", ApplyMethod.SERVER, "server.audit.maxSize: 100Mi -> 1Gi"),
        (
            f"network: {{parameters: {{cloudMetadata: true}}}}\n{BEFORE}",
            ApplyMethod.SWAP,
            "network.parameters.cloudMetadata: nothing -> true",
        ),
        (f"addons: [{{backend: kernels}}]\n{BEFORE}", ApplyMethod.AGENTS, "addons[kernels]: nothing -> {backend: kernels, parameters: {}}"),
        (
            f"network: {{podCIDRs: [10.7.0.0/16]}}\n{BEFORE}",
            ApplyMethod.SWAP,
            "network.podCIDRs: [10.64.0.0/16] -> [10.7.0.0/16]",
        ),
        (
            BEFORE.replace("true}", "true, parameters: {fsType: xfs}}"),
            ApplyMethod.SWAP,
            "storage[local].parameters.fsType: nothing -> xfs",
        ),
        (NODES + "\nstorage: []", ApplyMethod.SWAP, "storage[local]: {backend: image, default: true"),
        (BEFORE.replace("}]}", "}, {name: more}]}"), ApplyMethod.NEVER, "lab.nodes[more]: nothing -> {"),
        (f"metadata: {{name: other}}\n{BEFORE}", ApplyMethod.NEVER, "metadata.name: moorings -> other"),
    ],
)
def test_each_change_is_shown_by_field_with_how_it_comes_into_force(after, how, words):
    (step,) = plan(load_text(BEFORE), load_text(after), "sea", PRESENT)
    assert step.method is how
    assert words in str(step)


def test_one_impossible_change_prevents_all_others():
    steps = plan(
        load_text(BEFORE),
        load_text(f"network: {{backend: routed, nodePrefix: 25}}\nservices: {{dns: {{domain: sea.test}}}}\n{BEFORE}"),
        "sea",
        PRESENT,
    )
    with pytest.raises(NotChangeable) as caught:
        require_possible(steps, "sea")
    assert "nothing was changed" in str(caught.value)
    assert "network.nodePrefix: 24 -> 25" in str(caught.value) and "services.dns.domain: cluster.local -> sea.test" in str(caught.value)
    require_possible([step for step in steps if step.method is not ApplyMethod.NEVER], "sea")


def test_the_same_file_in_another_order_and_spelling_changes_nothing():
    assert plan(load_text(BEFORE), load_text(BEFORE.replace("1Gi", "1024Mi") + "\nnetwork: {backend: vxlan}"), "sea", PRESENT) == []


def test_nodes_added_or_removed_by_commands_are_not_changes():
    more = load_text(BEFORE.replace("}]}", "}, {name: more}]}"))
    assert plan(load_text(BEFORE), more, "sea", (*PRESENT, "more")) == []
    assert plan(more, load_text(BEFORE), "sea", PRESENT) == []


def test_a_change_that_was_interrupted_is_still_to_be_made(tmp_path, monkeypatch):
    monkeypatch.setenv("MOORINGS_LAB_ROOT", str(tmp_path))
    lab, after = Layout("sea", 1), BEFORE.replace("zone: a", "zone: b")
    lab.root.mkdir()
    State("sea", 1, (("server", "100.64.1.10"), ("node-1", "100.64.1.11"))).save(lab)
    lab.cluster_file.write_text(after)
    assert not lab_site.planned_changes(lab, after)
    (lab.root / "cluster.before.yaml").write_text(BEFORE)
    lab.migrate_cluster_file()
    assert [step.change.path for step in lab_site.planned_changes(lab, after)] == ["lab.nodes[node-1].labels.zone"]


def test_labels_that_go_are_taken_off():
    (step,) = plan(load_text(BEFORE), load_text(BEFORE.replace("{zone: a}", "{}")), "sea", PRESENT)
    assert labels(step.change) == ("node-1", {"zone": None})


@pytest.mark.security(17)
def test_passwords_are_not_shown():
    peers = "network: {{parameters: {{bgp: {{peers: [{{address: 192.0.2.1, asn: 1, password: {}}}]}}}}}}\n" + NODES.replace(
        "{", "{{"
    ).replace("}", "}}")
    (step,) = plan(load_text(peers.format("tide")), load_text(peers.format("ebb")), "sea", PRESENT)
    assert "tide" not in str(step) and "ebb" not in str(step)


def test_fields_have_the_names_of_the_file():
    new = load_text(
        "server: {port: 1, oidc: [{issuer: 'https://a.b', clientID: x}]}\n"
        "services: {CIDRs: [10.9.0.0/16], dns: {allowQueriesFrom: [10.1.0.0/16]}}"
    )
    known = schema()["properties"]
    for change in changed_fields(ClusterConfig(lab=new.lab), new):
        found = known
        for part in change.path.split("."):
            assert part in found, change.path
            found = found[part].get("properties", {})

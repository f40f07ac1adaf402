"""Wrong cluster files that people write: each is refused before anything is made, with line, field and what to write."""

import os
from ipaddress import ip_network
from pathlib import Path

import pytest

from moorings_core.config import ConfigError, load_text
from moorings_core.config.backends import installed
from moorings_core.config.cidr_checks import check
from moorings_core.config.json_schema import schema
from moorings_core.config.parameters import Use, declaration, problems, uses
from moorings_core.config.validation import Machine, validate
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.processes.server.main import configuration
from moorings_csi.pool_filesystem import type_of

LAB = "\nlab: {nodes: [{name: server, roles: [server]}, {count: 3}]}"
WRONG = [
    ("server: {backups: {to: backups}}", 1, "server.backups.to", "an absolute directory"),
    ("server: {backups: {to: 's3://key:secret@bucket'}}", 1, "server.backups.to", "without credentials"),
    ("server: {backups: {to: 'ftp://host/x'}}", 1, "server.backups.to", "one of these schemes: gs, s3"),
    ("server: {backups: {every: 1d}}", 1, "server.backups", "expected a field `to`"),
    ("server: {backups: {to: /b, every: 60}}", 1, "server.backups.every", "a duration such as 15m"),
    ("server: {backups: {to: /b, maxAge: 0s}}", 1, "server.backups.maxAge", "a duration such as 15m"),
    ("server: {backups: {to: /b}, store: {backend: memory}}", 1, "server.backups", "can't be backed up"),
    ("network:\n  Backend: routed", 2, "network.Backend", "did you mean 'backend'?"),
    ("network: {backend: Routed}", 1, "network.backend", "did you mean 'routed'?"),
    ("network:\n  backend: “routed”", 2, "network.backend", 'write "routed"'),
    ("network: {backend: calico}", 1, "network.backend", "installed: external, none, routed, underlay, vxlan"),
    ("services: {backend: iptables}", 1, "services.backend", "installed: ebpf, external, ipvs, nftables"),
    ("network: {podCIDR: 10.1.0.0/16}", 1, "network.podCIDR", "did you mean 'podCIDRs'?"),
    ("network: {podCIDRs: 10.1.0.0/16}", 1, "network.podCIDRs", "write it as a list, [10.1.0.0/16]"),
    ("network: {podCIDRs: [10.1.0.1/16]}", 1, "network.podCIDRs[0]", "did you mean 10.1.0.0/16?"),
    ("network: {podCIDRs: []}", 1, "network.podCIDRs", "at least one range"),
    ("services: {CIDRs: []}", 1, "services.CIDRs", "at least one range"),
    ("services: {CIDRs: [10.96.0.0/30]}", 1, "services.CIDRs[0]", "has 4 addresses"),
    ("network: {podCIDRs: [10.96.0.0/16]}", 1, "network.podCIDRs", "which it overlaps"),
    ("network: {podCIDRs: ['fd00:1::/48']}\nservices: {CIDRs: ['fd00:1::/48']}", 1, "network.podCIDRs", "which it overlaps"),
    ("network: {podCIDRs: ['fd00:1::/48']}", 1, "services.CIDRs", "one family"),
    ("network: {podCIDRs: [10.64.0.0/24]}" + LAB, 1, "network.podCIDRs", "room for 1 node with a /24 each, and there are 3"),
    ("network: {parameters: {stickyaddresses: true}}", 1, "network.parameters.stickyaddresses", "did you mean 'stickyAddresses'?"),
    ("network: {parameters: {cloudMetadata: 'false'}}", 1, "network.parameters.cloudMetadata", "leave out the quotes"),
    ("network: {parameters: {noMasquerade: 10.0.0.0/8}}", 1, "network.parameters.noMasquerade", "expected a list of ranges"),
    ("network: {parameters: {bgp: {peers: [{address: r1, asn: 1}]}}}", 1, "network.parameters.bgp", "'r1' does not appear to be"),
    ("cloud: {backend: none, parameters: {mode: x}}", 1, "cloud.parameters.mode", "none takes none"),
    ("services: {nodePorts: 30000}", 1, "services.nodePorts", "such as 30000-32767"),
    ("services: {dns: {domain: cluster local}}", 1, "services.dns.domain", "such as cluster.local"),
    ("storage:\n- name: a\n  parameters:\n    fstype: xfs", 4, "storage[0].parameters.fstype", "did you mean 'fsType'?"),
    ("storage: [{name: a, parameters: {fsType: zfs}}]", 1, "storage[0].parameters.fsType", "expected one of ext4, xfs, btrfs"),
    ("storage: [{name: a, parameters: {poolFsType: xfs, poolSize: 4}}]", 1, "storage[0].parameters.poolSize", "did you mean 4Gi?"),
    ("storage: [{name: a, parameters: {reclaimPolicy: retain}}]", 1, "storage[0].parameters.reclaimPolicy", "did you mean 'Retain'?"),
    ("storage: [{name: a, backend: external}]", 1, "storage[0].parameters.driver", "external needs it"),
    ("storage: [{name: a}, {name: b, parameters: {poolSize: 2Gi}}]", 1, "storage[1].parameters.poolSize", "write it in storage[0]"),
    ("storage: [{name: Fast Disks}]", 1, "storage[0].name", "did you mean 'fast-disks'?"),
    ("server: {store: {backend: etcd, parameters: {endpoint: x}}}", 1, "server.store.parameters.endpoint", "did you mean 'endpoints'?"),
    ("server: {audit: {policy: /nowhere/audit.yaml}}", 1, "server.audit.policy", "/nowhere/audit.yaml: No such file or directory"),
    ("server: {oidc: [{issuer: 'https://a.b', clientID: x, caFile: /bin/sh}]}", 1, "server.oidc", "expected PEM"),
    ("server: {port: '6443'}", 1, "server.port", "leave out the quotes, 6443"),
    ("cloud: {backend: metal, parameters: {pools: 192.0.2.0/28}}", 1, "cloud.parameters.pools", "expected a list"),
    ("lab: {nodes: [{name: s, roles: [server]}, {count: '3'}]}", 1, "lab.nodes[1].count", "leave out the quotes, 3"),
    ("lab: {nodes: [{name: s, roles: [server]}, {memory: 1024}]}", 1, "lab.nodes[1].memory", "did you mean 1024Mi?"),
    ("lab: {nodes: [{name: s, roles: [server]}, {name: node_1}]}", 1, "lab.nodes[1].name", "did you mean 'node-1'?"),
    ("lab: {nodes: [{name: s, roles: [server]}, {labels: {zone: a b}}]}", 1, "lab.nodes[1].labels.zone", "zone=a b"),
    ("metadata: {name: 7}", 1, "metadata.name", 'write it in quotes, "7"'),
]


@pytest.mark.parametrize(("document", "line", "path", "words"), WRONG)
def test_an_invalid_file_is_rejected_with_line_field_and_expected_value(document, line, path, words):
    with pytest.raises(ConfigError) as caught:
        validate(document, "cluster.yaml")
    found = {error.path: error for error in caught.value.all}
    assert path in found, str(caught.value)
    assert found[path].line == line
    assert words in found[path].expected


def test_a_range_for_one_node_is_enough_where_nodes_join_later():
    one = "network: {podCIDRs: [10.64.0.0/24]}"
    assert validate(one, "cluster.yaml").config.network.pod_cidrs == ("10.64.0.0/24",)
    with pytest.raises(ConfigError, match="room for 1 node with a /24 each, and there are 3"):
        validate(one, "cluster.yaml", Machine(Path("/"), {}, 190))
    with pytest.raises(ConfigError, match="a lab has room for 190 nodes, but the file has 201"):
        validate("lab: {nodes: [{name: s, roles: [server]}, {count: 200}]}", "cluster.yaml", Machine(Path("/"), {}, 190))


def test_all_errors_are_reported_at_once_without_duplicates():
    document = (
        "network: {mtu: wide, podCIDRs: [10.96.0.0/16]}\nstorage: [{name: A}, {name: b, parameters: {fstype: x}}]\nservices: {backend: x}"
    )
    with pytest.raises(ConfigError) as caught:
        validate(document, "cluster.yaml")
    expected = ["network.mtu", "network.podCIDRs", "storage[0].name", "storage[1].parameters.fstype", "services.backend"]
    assert [error.path for error in caught.value.all] == expected
    assert str(caught.value).count("\n") == 4


@pytest.mark.parametrize(
    "document",
    [
        "",
        "network:\n# backend: routed",
        "network: {podCIDRs: [10.0.0.0/8]}",
        "network: {podCIDRs: [100.64.0.0/16]}",
        "network: {podCIDRs: [], allocateNodeCIDRs: false}",
        "network: {podCIDRs: [10.70.0.0/24], allocateNodeCIDRs: false, parameters: {blockSize: '28'}}",
        "network: {parameters: {vni: '5', port: 4789, bgp: , cloudMetadata: 1, confDir: /etc/cni/net.d}}",
        "network: {backend: vxlan, parameters: {outside: true, bgp: {peers: [{address: 192.0.2.1, asn: '64513', password: 7}]}}}",
        "storage: [{name: a, backend: btrfs, parameters: {fsType: btrfs, poolSize: 3Gi, thin: 'false'}}]",
        "storage: [{name: a, backend: hostpath, parameters: {shared: 'true', attach: true, root: ../../shared}}]",
        "storage: [{name: a, parameters: {class: {csi.storage.k8s.io/fstype: xfs}, fsType: xfs}}]",
        "storage: [{name: a, backend: external, parameters: {driver: d, command: [x], class: {any: thing, fsType: zfs}, fsType: zfs}}]",
        "storage: [{name: a, backend: external, parameters: {driver: d, command: [x]}}, {name: b, backend: external, parameters: {driver: e}}]",  # noqa: E501
        "server: {store: {backend: etcd, parameters: {endpoints: 'http://192.0.2.5:2379,http://192.0.2.6:2379', transaction: 100}}}",
        "cloud: {backend: metal, parameters: {pools: [{name: a, addresses: [192.0.2.1-192.0.2.9], autoAssign: false}]}}",
        "lab: {nodes: [{name: s, roles: [server, node], memory: 0}, {labels: {node-role.kubernetes.io/edge: ''}}]}",
    ],
)
def test_files_of_earlier_releases_are_accepted(document):
    assert validate(document, "cluster.yaml").config == load_text(document)


@pytest.mark.parametrize("cloud", ["metal", "libvirt"])
def test_a_pool_inside_the_service_range_is_a_warning(cloud):
    config = load_text(f"services: {{CIDRs: [10.77.0.0/16]}}\ncloud: {{backend: {cloud}, parameters: {{pools: [10.77.9.0/28]}}}}")
    assert [problem.path for problem in check(config, 3).warnings] == ["cloud.parameters.pools[0]"]


def test_ranges_that_overlap_other_networks_are_a_warning():
    config = load_text("network: {podCIDRs: [10.64.0.0/16]}\ncloud: {backend: metal, parameters: {pools: [10.64.9.1-10.64.9.9]}}")
    routes = {"eth0": [ip_network("10.64.8.0/24")]}
    found = check(config, 3, routes)
    assert not found.errors
    assert [problem.path for problem in found.warnings] == ["cloud.parameters.pools[0]", "network.podCIDRs[0]"]
    assert "reaches by eth0" in found.warnings[1].text
    assert "port of the API" in check(load_text("services: {nodePorts: 6000-7000}"), 3).warnings[0].text


@pytest.mark.skipif(os.geteuid() != 0, reason="the check of nf_tables needs root")
def test_a_missing_program_is_an_error_where_the_file_requires_it(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    network, machine = "network: {backend: underlay}\n", Machine(tmp_path, {}, 190)
    with pytest.raises(ConfigError, match=r"storage\[0\].backend: mkfs.xfs is not installed .*xfsprogs"):
        validate(f"{network}storage: [{{name: a, parameters: {{fsType: xfs}}}}]", "cluster.yaml", machine)
    assert not validate(network, "cluster.yaml", machine).warnings, "a file that asks for none is taken"


def test_a_pool_needs_a_size_where_its_directory_is_on_another_file_system(tmp_path):
    if type_of(tmp_path) == "btrfs":
        pytest.skip("the temporary directory is on btrfs")
    network, machine = "network: {backend: underlay}\n", Machine(tmp_path, {}, 190)
    with pytest.raises(ConfigError, match=r"the pool needs btrfs: give poolSize, such as 4Gi"):
        validate(f"{network}storage: [{{name: a, backend: btrfs}}]", "cluster.yaml", machine)
    two = "storage: [{name: a, backend: btrfs, parameters: {poolSize: 4Gi}}, {name: b, backend: btrfs}]"
    assert "poolSize" not in refusal(f"{network}{two}", machine), "all classes of a backend share one pool"


def refusal(document, machine):
    try:
        validate(document, "cluster.yaml", machine)
    except ConfigError as error:
        return str(error)
    return ""


def test_every_backend_declares_its_parameters_with_valid_defaults():
    for port in ("store", "network", "proxy", "dns", "storage", "cloud", "runtime"):
        for name in installed(port):
            assert declaration(port, name) is not None, f"{port} {name}"
    assert not [problem for use in uses(ClusterConfig()) for problem in problems(use)]


def test_an_existing_server_accepts_a_file_that_a_new_cluster_rejects():
    wrong = "network: {parameters: {stickyadresses: true}, podCIDRs: [10.70.0.0/16]}"
    with pytest.raises(ConfigError, match="stickyAddresses"):
        configuration(wrong, "cluster.yaml", is_new=True)
    assert configuration(wrong, "cluster.yaml", is_new=False).network.pod_cidrs == ("10.70.0.0/16",)


def test_a_backend_without_declarations_accepts_any_parameter():
    assert not list(problems(Use("network", "of-others", "network.parameters", {"speed": 7})))


def test_the_json_schema_has_every_field_of_the_cluster_file():
    made = schema()
    assert made["properties"]["network"]["properties"]["podCIDRs"]["items"]["type"] == "string"
    assert made["properties"]["lab"]["properties"]["nodes"]["items"]["properties"]["roles"]["items"] == {"enum": ["server", "node"]}
    assert made["properties"]["server"]["properties"]["oidc"]["items"]["required"] == ["issuer", "clientID"]


def test_unsafe_sysctls_can_be_allowed_as_a_list():
    validate("runtime: {parameters: {allowedUnsafeSysctls: [net.core.somaxconn, kernel.msg*]}}", "cluster.yaml")
    with pytest.raises(ConfigError, match="allowedUnsafeSysctls: expected a list"):
        validate("runtime: {parameters: {allowedUnsafeSysctls: net.core.somaxconn}}", "cluster.yaml")

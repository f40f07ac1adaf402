"""The cluster file means what it says, and a running cluster keeps what it has."""

import click
import pytest

from moorings_core.base.values.sizes import parse_bytes
from moorings_core.cli.swap_options import parameter_patch
from moorings_core.clusters.install import server as installing
from moorings_core.clusters.restarts.applied_settings import AppliedSettings
from moorings_core.config import ConfigError, installation, load_file, load_text, read, with_backend, with_lab
from moorings_core.config.json_schema import schema
from moorings_core.config.parameter_types import shape_of
from moorings_core.config.parameters import SECTIONS, declarations
from moorings_core.config.passwords import extract_passwords
from moorings_core.config.typed_text import as_typed
from moorings_core.config.validation import validate
from moorings_core.health import cluster_findings
from moorings_core.kubernetes.api.bootstrap import storage_objects
from moorings_core.ports.shapes import Anything
from moorings_core.processes.server.main import configuration
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Choice, Section
from moorings_core.swaps.phases import checked_target

PEER = "cloud:\n  backend: metal\n  parameters:\n    bgp:\n      peers:\n      - {address: 192.0.2.1, asn: 65000, %s }\n"
TEXTS = ["012345", "1.10", "no", "On", "12:30", "1_000", "0x1F", "+1", "2026-01-02", "2026-31-12", ".nan", "="]
MISREAD = [
    (PEER % 'ebgpMultihop: "false"', "6: cloud.parameters.bgp.peers[0].ebgpMultihop: expected true or false"),
    (PEER % "password: ", "6: cloud.parameters.bgp.peers[0].password: expected text, got nothing"),
    (PEER.replace("65000", "1.10") % "", "6: cloud.parameters.bgp.peers[0].asn: expected a whole number"),
    ('cloud: {backend: metal, parameters: {pools: [{addresses: [192.0.2.0/28], autoAssign: "false"}]}}', "leave out the quotes"),
    ("server: {audit: {maxSize: 100m}}", "did you mean 100Mi?"),
    ("server: {backups: {to: /b, every: 1d, maxAge: 6m}}", "m means minutes"),
    ("server: {encryption: {resources: [Secrets]}}", "did you mean 'secrets'?"),
    ("server: {encryption: {resources: [configmaps,\n secret]}}", "2: server.encryption.resources[1]: there is no resource"),
    ("server: {encryption: {resources: [deployments]}}", "did you mean 'deployments.apps'?"),
    ("storage: [{parameters: {capacity: 500m}}]", "did you mean 500Mi?"),
    ("storage: [{name: a, default: true}, {name: b, default: true}]", "only one class"),
    ("storage: [{backend: aws, parameters: {encrypted: true, class: {type: io2}}}]", "encrypted: has no effect beside `class`"),
    ("storage: [{parameters: {encrypted: true, class: {encrypted: false}}}]", "has another value in `class`"),
    ("kubelet: {evictionHard: {memory.available: 100m}}", "did you mean 100Mi?"),
    ("lab: {nodes: [{count: 010}]}", "count: a leading zero"),
    ("network: {parameters: {vni: 0100}}", "vni: a leading zero"),
    ("network: {parameters: {port: 10:20}}", "base 60"),
    ("machines: {ssh: {port: 022}}", "port: a leading zero"),
    ("lab: {nodes: [{memory: -1Gi}]}", "negative"),
    ("lab: {nodes: [{cpu: .nan}]}", "finite"),
]


def refusal(text):
    with pytest.raises(ConfigError) as error:
        validate(as_typed(text, "c.yaml"), "c.yaml")
    return str(error.value)


def status(text):
    return [finding.text for finding in cluster_findings.cluster_file(text)]


@pytest.mark.parametrize("typed", TEXTS)
def test_text_stays_as_typed_through_rewrites(tmp_path, typed):
    disks = f"storage: [{{backend: gce, parameters: {{labels: {{v: *p, {typed}: x}}}}}}]\n"
    (tmp_path / "c.yaml").write_text(PEER % f"password: &p {typed}" + disks + f"server: {{audit: {{directory: {typed} }}}}")
    text = read(tmp_path / "c.yaml")
    validate(text, "c.yaml")
    stored, passwords = extract_passwords(Section("services").write(with_backend(with_lab(text), "network", "routed"), Choice("ipvs")))
    config = load_text(stored)
    assert list(passwords.values()) == [typed] == [config.server.audit.directory]
    assert storage_objects(config.storage[0])[0][1]["parameters"] == {"labels": f"v={typed},{typed}=x"}
    assert status(stored) == []


@pytest.mark.parametrize("typed", TEXTS)
def test_text_stays_as_typed_on_the_command_line(typed):
    patch = parameter_patch([f"labels.v={typed}", f"device={typed}", f"bgp={{peers: [{{password: {typed} }}]}}", "directRouting=no"])
    assert patch == {"labels": {"v": typed}, "device": typed, "bgp": {"peers": [{"password": typed}]}, "directRouting": False}


def test_the_command_line_refuses_a_leading_zero():
    with pytest.raises(click.UsageError, match="vni: a leading zero"):
        parameter_patch(["vni=0100"])


@pytest.mark.parametrize(
    "text",
    [
        "storage: [{backend: aws, parameters: {class: {iops: 3000, encrypted: yes, blockExpress: true}}}]",
        "storage: [{parameters: {fsType: xfs, encrypted: true, class: {thin: true}}}]",
        "cloud: {backend: libvirt, parameters: {machines: {cloudConfig: {write_files: [{permissions: 0644}]}}}}",
        "server: {encryption: {resources: [secrets, deployments.apps, tokens.example.org]}}",
        "lab: {nodes: [{name: a, ports: [2222:22]}]}",
        "cloud: {backend: metal, parameters: {bgp: {peers: [&a {address: 192.0.2.1, asn: 1}, {<<: *a, address: 192.0.2.2}]}}}",
    ],
)
def test_a_file_that_was_read_correctly_is_unchanged_and_accepted(text):
    assert as_typed(text, "c.yaml") == text
    validate(text, "c.yaml")


@pytest.mark.parametrize(("text", "message"), MISREAD)
def test_a_value_that_nobody_means_is_refused_once(text, message):
    (line,) = refusal(text).splitlines()
    assert message in line


@pytest.mark.parametrize("text", [*(text for text, _ in MISREAD), PEER % "password: 012345"])
def test_a_cluster_that_has_it_starts_reports_it_and_can_be_swapped(text):
    assert repr(configuration(text, "c.yaml", is_new=False)) == repr(load_text(text))
    assert len(status(text)) == 1
    assert validate(text, "c.yaml", is_in_use=True).warnings
    assert checked_target(Section("services"), text, Choice("ipvs")).backend == "ipvs"


def test_a_swap_may_move_a_stored_error_but_not_add_one():
    text = "storage: [{name: a, backend: hostpath}, {name: b, parameters: {capacity: 500m}}]\n" + PEER % 'ebgpMultihop: "false"'
    checked_target(Section("storage", "a"), text, Choice())
    with pytest.raises(SwapFailed, match="500Mi"):
        checked_target(Section("storage", "a"), text, Choice("hostpath", {"capacity": "500m"}))
    with pytest.raises(SwapFailed, match="nowhere"):
        checked_target(Section("cloud"), text, Section("cloud").read(text.replace("192.0.2.1", "nowhere")))


def test_an_upgraded_server_keeps_the_values_of_its_file(tmp_path, monkeypatch):
    file = tmp_path / "cluster.yaml"
    file.write_text("server: {store: {backend: etcd, parameters: {prefix: 010}}}")
    monkeypatch.setattr(installation, "CLUSTER_FILE", file)
    flags = installing.Flags({"--advertise": ["192.0.2.1"]})
    assert installing.plan(None, flags, tmp_path, reset=False).config.server.store.parameters == {"prefix": "010"}
    (tmp_path / "pki").mkdir()
    (tmp_path / "pki/ca.crt").touch()
    upgraded = installing.plan(None, flags, tmp_path, reset=False)
    assert upgraded.text == AppliedSettings(file, tmp_path).text == file.read_text()
    assert upgraded.config.server.store.parameters == load_file(file).server.store.parameters == {"prefix": 8}


@pytest.mark.parametrize(
    "field",
    [
        *(
            f"password: {value}"
            for value in ("!s3cret", "*s3cret", "!s3cret!x", "&s3cret", "!!int s3cret", "a,s3cret", "[s3cret]", "“s3cret”")
        ),
        "password:s3cret",
        "password s3cret",
        "pasword: s3cret",
        "hold: {password: s3cret}",
    ],
)
def test_a_password_is_never_printed(field):
    message = refusal(PEER % field)
    assert message.startswith("c.yaml:6: ") and "s3cret" not in message


@pytest.mark.parametrize("field", ["registryMirrors", "evictionSoftGracePeriod", "evictionHard"])
def test_a_misplaced_password_is_never_printed(field):
    message = refusal(f"kubelet: {{{field}: {{password: s3cret}}}}")
    assert f"kubelet.{field}.password" in message and "s3cret" not in message


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("metadata: {name: !Ref x}", "in quotes"),
        ("server: {port: 2026-31-12}", "in quotes"),
        ("server: {port: " + "9" * 5000 + "}", "digits"),
        ('kind: "\\UFFFFFFFF"', "escape"),
        ("lab: &all {<<: *all}", "alias inside"),
        ("- " * 2000, "too deeply"),
        ("a0: &a0 {x: 1}\n" + "".join(f"a{n + 1}: &a{n + 1} {{<<: [*a{n}, *a{n}]}}\n" for n in range(30)), "use fewer"),
        ("a: &a " + "x" * 10_000 + "\nb: [" + "*a," * 300 + "]", "use fewer"),
        ("#" * (9 << 20), "at most 8 MiB"),
    ],
    ids=lambda value: value[:20],
)
def test_unreadable_and_unbounded_files_get_an_error(tmp_path, text, message):
    (tmp_path / "c.yaml").write_text(text)
    with pytest.raises(ConfigError, match=message):
        load_file(tmp_path / "c.yaml")


def test_a_pool_size_that_image_ignores_gets_a_warning():
    (warning,) = validate("storage: [{parameters: {poolSize: 1Gi}}]", "c.yaml").warnings
    assert "poolSize: has no effect without poolFsType" in warning


def test_sizes():
    assert [parse_bytes(text) for text in ("0", "1.5Ki", "2M")] == [0, 1536, 2_000_000]
    for text in ("512m", "-1", "10GB", "", "8Ei", "9" * 5000):
        with pytest.raises(ValueError, match="expected a size"):
            parse_bytes(text)


def test_every_parameter_has_a_shape():
    declared = [entry for port in (*SECTIONS.values(), "provisioner") for entry in declarations(port).values()]
    assert [parameter.name for entry in declared for parameter in entry.parameters if shape_of(parameter) == Anything()] == []


def test_the_schema_has_nested_types():
    (rule,) = (rule for rule in schema()["properties"]["cloud"]["allOf"] if rule["if"]["properties"]["backend"] == {"const": "metal"})
    bgp = rule["then"]["properties"]["parameters"]["properties"]["bgp"]["anyOf"][0]
    assert bgp["properties"]["peers"]["items"]["properties"]["asn"]["maximum"] == 2**32 - 1

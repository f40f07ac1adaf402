"""What a report keeps and removes. Every planted secret contains PLANTED."""

import base64

import pytest
import yaml

from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.join_token import JoinToken
from moorings_core.clusters.report import collection, from_hosts
from moorings_core.clusters.report.archive import Report, host_file
from moorings_core.clusters.report.redaction import learn_secret
from moorings_core.clusters.report.scrubber import Scrubber
from moorings_core.ports.errors import MooringsError
from tests.support.report_archive import files_of


def written(report, directory):
    report.write(directory / "report.tar.gz")
    files = files_of(directory / "report.tar.gz")
    assert "PLANTED" not in str(files)
    return files


@pytest.mark.parametrize(
    "line",
    [
        "password: two PLANTED words",
        r'body="{\"password\": \"PLANTED\"}"',
        'syntax error near password "PLANTED";',
        "AWS_SECRET_ACCESS_KEY=PLANTED",
        "token='a PLANTED'",
        "agent --token PLANTED",
        "Authorization: Bearer PLANTED123",
        "proxy=http://user:a@PLANTED@proxy.example:3128/",
        'Get "http://10.64.0.2/health?full=1&sig=PLANTED": refused',
        "got eyJhbGciOiJ9.PLANTED.c2ln",
        "peer PLANTEDyZ1xW2vU3tS4rQ5pO6nM7lK8jI9hG0fE+dC/A=",
    ],
)
def test_credentials_are_recognized_by_their_form(line):
    scrubber = Scrubber()
    scrubber.learn("password")
    first, scrubbed, last = scrubber.scrub(f"before\n{line}\nafter").splitlines()
    assert "PLANTED" not in scrubbed
    assert (first, last) == ("before", "after")


def test_real_keys_and_join_tokens_are_recognized():
    certificate = Authority.create("test").issue("node")
    key = certificate.key_pem.decode()
    token = JoinToken.create(certificate.cert_pem)
    text = Scrubber().scrub(f"{key} {key!r} {'.'.join(token)}")
    assert [part for part in (*key.splitlines()[1:-1], token.secret) if part in text] == []


def test_an_ordinary_line_is_unchanged():
    line = f'WARNING mount failed id={"3fa9" * 16} path=/var/lib/moorings/agent/pods/volumes/kubernetes error=secret "db" not found'
    assert Scrubber().scrub(line) == line


def test_secrets_go_from_their_fields_and_from_logs_that_were_read_earlier(tmp_path):
    report = Report()
    report.add("agent.log", "saw PLANTED-bgp, PLANTED-env, PLANTED%2Fsecret and PLANTED/secret in default")
    report.add_cluster_file("cluster.yaml", "# PLANTED-comment\npeers: [{asn: 65000, password: PLANTED-bgp}, {password: 1234}]")
    report.add_cluster_file("broken.yaml", "password: [PLANTED-broken")
    data = {"word": b"PLANTED/secret\n", "namespace": b"default", "binary": b"\xff" * 9}
    learn_secret({"data": {key: base64.b64encode(value).decode() for key, value in data.items()}}, report.scrubber)
    container = {
        "image": "shop:1",
        "args": ["PLANTED-argument"],
        "env": [{"name": "DB_PASS", "value": "PLANTED-env"}, {"name": "COLOUR", "value": "PLANTED-plain"}],
        "livenessProbe": {"httpGet": {"httpHeaders": [{"name": "Cookie", "value": "PLANTED-header"}]}},
        "state": {"terminated": {"message": "PLANTED-output"}},
    }
    annotations = {"copy": "PLANTED-annotation", "moorings.dev/network-error": "no route", "pv.kubernetes.io/a": "kept"}
    report.add("pods.yaml", [{"metadata": {"annotations": annotations}, "containers": [container]}])
    files = written(report, tmp_path)
    assert files["agent.log"] == "saw (redacted), (redacted), (redacted) and (redacted) in default"
    assert yaml.safe_load(files["cluster.yaml"])["peers"] == [{"asn": 65000, "password": "(redacted)"}, {"password": "(redacted)"}]
    assert all(text in files["pods.yaml"] for text in ("shop:1", "DB_PASS", "no route", "kept"))
    assert files["gaps.txt"].startswith("broken.yaml")


def test_commands_urls_and_the_output_of_probes_do_not_return_in_errors(tmp_path):
    report = Report()
    report.add("containerd.log", 'exec: "mysql -pPLANTED": not found; server called https://hooks.test/PLANTED')
    container = {"command": ["mysql -pPLANTED", "server"], "env": [{"name": "HOOK", "value": "https://hooks.test/PLANTED"}]}
    report.add("pods.yaml", [container])
    messages = ["Liveness probe failed: first\nPLANTED-1", "PreStopHook failed: PLANTED-2", "Readiness probe failed: dial tcp: refused"]
    report.add("events.yaml", [{"message": message} for message in messages])
    files = written(report, tmp_path)
    assert files["containerd.log"] == 'exec: "(redacted)": not found; server called (redacted)'
    assert messages[-1] in files["events.yaml"]


def test_a_log_is_cut_at_a_line_and_links_are_not_followed(tmp_path, monkeypatch):
    monkeypatch.setattr(from_hosts, "MAX_FILE_BYTES", 14)
    (tmp_path / "agent.log").write_text("password=PLANTED\nlast\n")
    (tmp_path / "key").write_text("PLANTED")
    (tmp_path / "link.log").symlink_to("key")
    report = Report()
    for path in tmp_path.glob("*.log"):
        from_hosts.add_log_file(report, "a", path)
    assert written(report, tmp_path)["hosts/a/agent.log"] == "last\n"


def test_a_host_name_stays_inside_the_archive():
    assert host_file("../..", "state.txt") == "hosts/_._../state.txt"


async def test_without_any_source_the_reasons_are_an_error(tmp_path, monkeypatch):
    monkeypatch.setattr(collection.installation, "UNITS", tmp_path)
    with pytest.raises(MooringsError, match=r"(?s)nothing could be collected.*absent does not exist"):
        await collection.of_kubeconfig(tmp_path / "absent")


def test_only_known_fields_keep_their_values(tmp_path):
    report = Report()
    probe = {"httpGet": {"path": "/health/PLANTED-path", "port": 8080}}
    container = {"name": "main", "livenessProbe": probe, "workingDir": "/PLANTED", "resources": {"limits": {"memory": "1Gi"}}}
    spec = {"nodeName": "node-1", "containers": [container], "volumes": [{"gitRepo": {"repository": "PLANTED"}}], "future": ["PLANTED"]}
    report.add("pods.yaml", [{"metadata": {"labels": {"app": "shop"}}, "spec": spec}])
    foreign = {"adminPass": "PLANTED-admin", "chapSecretIn": "PLANTED-chap", "pool": "PLANTED-pool"}
    own = {"fsType": "xfs", "unknown": "PLANTED"}
    classes = [{"provisioner": "san.example.com", "parameters": foreign}, {"provisioner": "image.csi.moorings.dev", "parameters": own}]
    report.add("classes.yaml", classes)
    report.add_cluster_file("cluster.yaml", "cloud: {backend: other, parameters: {region: north, pin: 1234, login: {name: PLANTED}}}")
    messages = ['Readiness probe failed: Get "http://10.64.0.2:8080/health/PLANTED-path": refused', "no https://me:PLANTED/x@san.test/"]
    report.add("events.yaml", [{"message": message} for message in (*messages, "login with PLANTED-admin failed")])
    files = written(report, tmp_path)
    assert all(text in files["pods.yaml"] for text in ("node-1", "8080", "1Gi", "app: shop", "workingDir"))
    assert "fsType: xfs" in files["classes.yaml"]
    assert yaml.safe_load(files["cluster.yaml"])["cloud"]["parameters"] == {"region": "north", "pin": "(redacted)", "login": "(redacted)"}

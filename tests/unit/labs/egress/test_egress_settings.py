"""Whether a lab is open, and what its nodes are told of the machine's proxy."""

import pytest

from moorings_core.base import programs
from moorings_core.config import load_text
from moorings_labs.egress import control, http_proxy, mode
from moorings_labs.egress.settings import Settings, machine_variables

HOST = "198.19.128.2"


@pytest.mark.parametrize(
    ("variable", "section", "by_default", "expected"),
    [
        ("", "{}", True, True),
        ("", "{}", False, False),
        ("", "{egress: open}", False, True),
        ("", "{egress: closed}", True, False),
        ("closed", "{egress: open}", True, False),
        ("open", "{egress: closed}", True, False),
    ],
)
def test_the_variable_can_only_close_and_the_file_beats_the_default(monkeypatch, variable, section, by_default, expected):
    monkeypatch.setenv(mode.VARIABLE, variable)
    assert mode.is_open(load_text(f"lab: {section}"), by_default=by_default) is expected


@pytest.mark.parametrize("value", ["close", "off", "0", "Closed"])
def test_a_mistyped_variable_does_not_mean_open(monkeypatch, value):
    monkeypatch.setenv(mode.VARIABLE, value)
    with pytest.raises(mode.BadEgress, match="expected `closed`"):
        mode.is_open(load_text(""))


def test_without_slirp4netns_only_a_file_that_asks_for_a_way_out_is_refused(monkeypatch, capsys):
    monkeypatch.setenv(mode.VARIABLE, "")
    monkeypatch.setattr(programs, "SEARCH", "/nonexistent")
    assert not control.plan(load_text(""), {}, open_by_default=True).is_open
    assert "the lab is closed" in capsys.readouterr().err
    with pytest.raises(mode.BadEgress, match="slirp4netns is not installed"):
        control.plan(load_text("lab: {egress: open}"), {}, open_by_default=True)


@pytest.mark.parametrize(
    ("on_machine", "on_node", "relays"),
    [
        ("http://proxy.example:3128", "http://proxy.example:3128", {}),
        ("http://me:se^cret@proxy.example", "http://me:se%5Ecret@proxy.example", {}),
        ("127.0.0.1:7890", f"http://{HOST}:7890", {7890: ["127.0.0.1"]}),
        ("http://me:p%40ss@LOCALHOST/", f"http://me:p%40ss@{HOST}:80/", {80: ["localhost"]}),
        ("socks5://[::1]", f"socks5://{HOST}:1080", {1080: ["::1"]}),
    ],
)
def test_a_proxy_on_loopback_is_relayed(on_machine, on_node, relays):
    variables = {"https_proxy": on_machine}
    assert http_proxy.for_nodes(variables, HOST, [])["https_proxy"] == on_node
    assert Settings(True, [], variables).relays() == relays


def test_all_proxy_stands_in_for_the_variables_that_containerd_reads():
    variables = http_proxy.for_nodes({"all_proxy": "socks5://a:1", "http_proxy": "http://b:2"}, HOST, [])
    assert (variables["HTTPS_PROXY"], variables.get("HTTP_PROXY")) == ("socks5://a:1", None)


def test_a_recorded_proxy_stays_until_it_is_replaced_or_emptied(monkeypatch):
    for name in http_proxy.VARIABLES:
        monkeypatch.delenv(name, raising=False)
    recorded = {"https_proxy": "old:1", "SSL_CERT_FILE": "/ca.pem"}
    assert machine_variables(recorded) == recorded
    monkeypatch.setenv("HTTPS_PROXY", "new:1")
    assert machine_variables(recorded) == {"HTTPS_PROXY": "new:1", "SSL_CERT_FILE": "/ca.pem"}
    monkeypatch.setenv("HTTPS_PROXY", "")
    assert machine_variables(recorded) == {"SSL_CERT_FILE": "/ca.pem"}


def test_a_missing_ca_and_a_mirror_on_loopback_are_warned_of(monkeypatch, capsys):
    monkeypatch.setenv(mode.VARIABLE, "")
    monkeypatch.setattr(mode, "obstacle", str)
    config = load_text("kubelet: {registryMirrors: {docker.io: ['http://localhost:5000']}}")
    control.plan(config, {"SSL_CERT_FILE": "/nope.pem"}, open_by_default=True)
    certificate, mirror = capsys.readouterr().err.splitlines()
    assert "/nope.pem does not exist" in certificate
    assert "host.moorings.internal" in mirror


def test_the_labs_ranges_are_added_to_both_spellings_of_no_proxy():
    variables = http_proxy.for_nodes({"HTTP_PROXY": "proxy:80", "NO_PROXY": ".corp, localhost,", "no_proxy": "git"}, HOST, ["10.1.0.0/24"])
    assert variables["NO_PROXY"] == variables["no_proxy"] == ".corp,localhost,git,127.0.0.1,10.1.0.0/24"


@pytest.mark.parametrize("url", ["http://me:secret#@proxy:80", "http://me:secret@:80", "http://me:secret@proxy:99999"])
def test_a_malformed_proxy_is_named_without_its_password(url):
    with pytest.raises(mode.BadEgress, match="HTTPS_PROXY") as refusal:
        http_proxy.on_loopback({"HTTPS_PROXY": url})
    assert "secret" not in str(refusal.value)

"""Endpoints, names and loads in a lab."""

import json
import os
import signal
import time

import pytest
from scapy.layers.inet import TCP

from moorings_labs import endpoints, journal
from moorings_labs.instruments.errors import IncompleteMeasurement, InstrumentError
from moorings_labs.instruments.loads.traffic import Traffic
from moorings_labs.lab import find_lab
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.lab.places import web

from .instrument_lab import endpoint, is_running, stopped, verb

pytestmark = [pytest.mark.lab, pytest.mark.full_setup, pytest.mark.timeout(300)]


@pytest.fixture(scope="module")
def lab(shop_lab):
    return shop_lab


def test_every_way_to_name_a_pod(lab, namespace):
    lab.apply(web("other", web="node-1") + web("host", only="node-1").replace("spec:", "spec:\n  hostNetwork: true"), namespace)
    lab.wait_ready("web", "only", namespace=namespace)
    [pod] = {endpoint(lab, text) for text in ("web", "pod/web", "default/pod/web", "app=shop", "app in (shop, other)")}
    assert f"net:[{os.stat(pod.netns).st_ino}]" == lab.exec("web", "readlink", "/proc/self/ns/net").stdout.strip()
    assert list(pod.addresses) == [entry["ip"] for entry in lab.get("pod", "web")["status"]["podIPs"]]
    assert str(endpoint(lab, f"{namespace}/pod/app=other")) == f"{namespace}/pod/web"
    assert endpoint(lab, "only").netns == endpoint(lab, "node-1").netns
    with pytest.raises(endpoints.BadEndpoint, match="several pods"):
        endpoints.resolve(find_lab(lab.name), "web", "kube-system")
    with pytest.raises(endpoints.BadEndpoint, match="not a label selector"):
        endpoint(lab, "app in (")
    for text in ("pod/only", "app=nothing"):
        with pytest.raises(endpoints.NoSuchEndpoint):
            endpoint(lab, text)
    with pytest.raises(InstrumentError, match="cannot resolve 'shop'"):
        lab.load("http://shop/name", f"{namespace}/pod/web")
    with lab.fault("freeze", "server"), lab.fault("freeze", "node-2"):
        assert endpoint(lab, "web") == pod


@pytest.mark.parametrize(
    ("source", "url", "options"),
    [
        ("client", "http://shop/name", {"expect": "web"}),
        ("client", "tcp://server:6443", {}),
        ("client", "https://server:6443/healthz", {"keep_alive": True}),
        ("client", "https://server:6443/healthz", {}),
        ("node-1", "udp://shop.default.svc:7777", {"payload": "hello", "expect": "hello"}),
        ("visitor", "tcp://shop:7777", {"payload": "hello", "expect": "hello"}),
        ("visitor", "http://alias.test/name", {"keep_alive": True}),
        ("visitor", "http://[{six}]:8080/name", {}),
        ("visitor", "echo://shop:7777", {"payload": "x" * 60_000}),
        ("visitor", "dns:///shop", {}),
        ("visitor", "dns:///_http._tcp.shop?type=SRV", {}),
    ],
)
def test_each_protocol_from_each_kind_of_source(lab, source, url, options):
    with lab.load(url.format(six=endpoint(lab, "web").addresses[1]), source, rate=50, timeout=10, **options) as load:
        load.wait_answers(10)
    assert load.sent == load.answered >= 10
    assert not is_running(load.pid)


def test_a_mixed_load_tells_its_parts_apart(lab):
    parts = [Traffic("echo://shop:7777", rate=20, timeout=60), Traffic("http://shop/missing", rate=10, timeout=60)]
    with lab.mixed_load(parts, "visitor", wait=0) as load:
        load.wait_answers(10)
    echoes, pages = load.report.parts
    assert (echoes.failed, pages.answered) == (0, 0)
    assert load.report.causes == {"http://shop/missing: HTTP 404": pages.sent}
    assert load.sent == echoes.answered + pages.failed
    with pytest.raises(InstrumentError, match=r"no successful response .* port 9 "):
        lab.mixed_load([parts[0], Traffic("tcp://node-1:9")], "visitor", wait=0.2)


@pytest.mark.alone
def test_the_rate_holds_without_answers_and_the_wire_has_each_request_once(lab):
    with lab.capture("client", "udp dst port 7777") as packets, lab.load("udp://shop:7777", "client", rate=500, wait=0) as load:
        load.wait_answers(50)
        before = time.time()
        with lab.fault("partition", "client"):
            cut = time.time()
            lab.wait_for("failures", lambda: load.failed > 100)
            healing = time.time()
        load.wait_answers(50)
        after = time.time()
    assert len(packets) == load.sent == load.answered + load.failed == int(load.report.seconds * 500) + 1
    assert sum(cut < packet.time < healing for packet in packets) == pytest.approx(500 * (healing - cut), rel=0.25)
    assert healing - cut - 0.1 < load.longest_gap < after - before
    assert all(before - 0.1 < failure.time < after and failure.cause == "timeout" for failure in load.failures)
    assert any(f"{load.failed} failed in" in entry.text for entry in journal.read(find_lab(lab.name).layout, before - 0.1))


def test_what_tcp_repeats_is_counted(lab):
    with (
        lab.capture("client", "tcp[tcpflags] == tcp-syn") as packets,
        lab.load("tcp://shop:7777", "client", rate=5, timeout=60) as load,
        lab.fault("partition", "client"),
    ):
        lab.wait_for("a repeated SYN", lambda: len(ports := [packet[TCP].sport for packet in packets]) > len(set(ports)))
    assert load.report.retransmits > 0
    assert load.latency(100) > 0.9


def test_a_generator_that_was_held_up_says_so(lab):
    with (
        pytest.warns(IncompleteMeasurement, match="did not sustain its rate"),
        lab.load("udp://shop:7777", "visitor", rate=100) as load,
        stopped(load.pid),
    ):
        time.sleep(1)
    assert not load.held_rate
    assert load.report.skipped > 90


def test_a_dead_generator_has_no_figures_and_hides_no_other_error(lab):
    with pytest.raises(KeyError, match="died"), lab.load("udp://shop:7777", "visitor") as load:
        os.kill(load.pid, signal.SIGKILL)
        raise KeyError
    with pytest.raises(InstrumentError, match="died"):
        assert load.failed == 0


def test_a_load_ends_with_its_source(lab):
    lab.apply(web("brief", brief="node-1"))
    lab.wait_ready("brief")
    with pytest.raises(InstrumentError, match="source was deleted"), lab.load("udp://shop:7777", "brief") as load:
        lab.delete("pod", "brief")
        lab.wait_for("the generator's end", lambda: not is_running(load.pid))


def test_ctrl_c_ends_the_verb_with_a_report(lab):
    with verb(lab, "traffic", "http://shop/name", "--from=client", "--duration=1h", "--timeout=30s", "-ojson") as process:
        assert process.stderr.readline() == f"target: lab {lab.name}\n"
        assert lab.get("service", "shop")["status"]["loadBalancer"]["ingress"][0]["ip"] in process.stderr.readline()
        os.killpg(process.pid, signal.SIGINT)
        report = json.load(process.stdout)
        assert process.wait(30) == 0
    assert report["sent"] == report["answered"] > 0


@pytest.mark.parametrize(
    ("words", "code", "message"),
    [
        ("http://shop/missing --from visitor --wait 0 --duration 0.2", 1, "HTTP 404"),
        ("dns:///no.default.svc.cluster.local. --from visitor --wait 0 --duration 0.2", 1, "DNS NXDOMAIN"),
        ("tcp://node-1:9 --from client --wait 0.2", 3, "connection refused"),
        ("https://kubernetes/ --from client", 4, "type LoadBalancer"),
        ("http://shop/ --from client --rate nan", 2, "rate must be"),
        ("http://shop/", 2, "--from"),
        ("shop --from client", 2, "is not one of http"),
    ],
)
def test_the_verb_says_what_is_wrong(lab, words, code, message):
    result = lab.moorings("traffic", *words.split(), "--timeout=30s", check=False)
    assert message in result.stdout + result.stderr
    assert result.returncode == code


def test_down_ends_loads_and_captures():
    with temporary_lab("lab: {nodes: [{name: server, roles: [server, node]}]}") as lab:
        instruments = [lab.load("tcp://server:6443", "server", rate=5), lab.capture("server")]
    for instrument in instruments:
        lab.wait_for("its end", lambda pid=instrument.pid: not is_running(pid))
        with pytest.raises(InstrumentError):
            instrument.stop()
    assert not lab.kubeconfig.parent.exists()

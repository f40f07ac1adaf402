"""Links and servers in a lab's cluster file."""

import pytest

from moorings_core.config import ConfigError, load_text
from moorings_core.ports.links import LinkProperties


def link(fields):
    return load_text(f"lab:\n  nodes:\n  - link: {{{fields}}}").lab.nodes[-1].link


def test_properties_are_printed_as_they_are_written():
    text = "mtu: 1400, rate: 2.5Mbit, delay: 20ms, jitter: 0.5ms, loss: 0.01%"
    assert link(text) == LinkProperties(1400, 2_500_000, 0.02, 0.0005, 0.01)
    assert str(link(text)) == text.replace(":", "")


@pytest.mark.parametrize(
    "field",
    [
        "mtu: 100",
        "rate: 10Mbps",
        "rate: 10",
        "rate: [1]",
        "delay: 20",
        "delay: -1ms",
        "delay: 2m",
        "jitter: 1ms",
        "loss: 101",
        "loss: .nan",
    ],
)
def test_a_wrong_property_is_refused_with_its_line(field):
    with pytest.raises(ConfigError, match=rf":3: lab.nodes\[0\].link.{field.partition(':')[0]}: expected"):
        link(field)


def test_links_in_a_row_combine():
    both = link("mtu: 1400, rate: 1Gbit, delay: 1s, loss: 50").combined(link("rate: 1Mbit, delay: 2s, loss: 50"))
    assert both == link("mtu: 1400, rate: 1Mbit, delay: 3s, loss: 75")


@pytest.mark.parametrize(("count", "store", "message"), [(3, "sqlite", "backend: etcd"), (2, "etcd", "3 or 5")])
def test_servers_that_could_not_survive_a_loss_are_refused(count, store, message):
    with pytest.raises(ConfigError, match=f":2: lab.nodes: .*{message}"):
        load_text(f"server: {{store: {{backend: {store}}}}}\nlab: {{nodes: [{{count: {count}, roles: [server]}}]}}")

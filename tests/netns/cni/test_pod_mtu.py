"""The MTU of running pods follows the configuration."""

from dataclasses import replace

import pytest
from cni_support import sh

pytestmark = pytest.mark.netns


def ip(pod, *words):
    return sh("ip", "-n", pod.name, *words)


def test_old_and_new_pods_are_resized_but_keep_what_they_have_set_themselves(fabric):
    net = fabric(nodes=1, six=True)
    (node,) = net.nodes
    old, tuned, rerouted = (node.pod().add() for _ in range(3))
    ip(tuned, "link", "set", "eth0", "mtu", "1333")
    ip(rerouted, "route", "replace", "default", "dev", "lo")
    smaller = replace(net.config.network, mtu=1400)

    node.submit(node.exchange.component.configure(net.config.network, [smaller]))
    new = node.pod().add()
    for pod in (old, new):
        assert "mtu 1450" in ip(pod, "link", "show", "eth0")
        assert all("mtu 1400" in ip(pod, family, "route", "show", "default") for family in ("-4", "-6"))

    node.stop()
    net.with_config(mtu=1400)
    node.start()
    node.submit(node.exchange.component.configure(smaller, []))
    for pod in (old, new):
        assert "mtu 1400" in ip(pod, "link", "show", "eth0")
        assert "mtu" not in ip(pod, "route") + ip(pod, "-6", "route")
        assert pod.cni("CHECK", prevResult=pod.result) == (0, {})
    assert "mtu 1333" in ip(tuned, "link", "show", "eth0")
    assert "dev lo" in ip(rerouted, "route", "show", "default")

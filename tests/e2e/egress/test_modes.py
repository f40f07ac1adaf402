"""What opens and closes a lab, and what an open one does not reach."""

import pytest

from .machine import ROUTER

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(300)]
FIXTURES = f"""
import pytest

@pytest.mark.parametrize("fields, page", [({{}}, ""), ({{"egress": "open"}}, "wiki")])
def test_lan(make_lab, fields, page):
    lab = make_lab({{"lab": {{"nodes": [{{"name": "one", "roles": ["server", "node"]}}], **fields}}}})
    lab.moorings("up", "--no-merge")
    assert lab.node("one", "curl", "--max-time", "5", "http://{ROUTER}/", check=False) == page
"""


def count_packets(machine):
    """Return a function that says how many IP packets have left the machine since."""
    machine.run("ip netns exec world iptables -t raw -A PREROUTING -i lan")
    return lambda: int(machine.output("ip netns exec world iptables -t raw -nvxL PREROUTING 1").split()[0])


def test_the_variable_closes_a_lab_whose_file_opens_it(machine, world):
    machine.run("echo 1 >/proc/sys/net/ipv4/ip_forward")  # as with Docker
    packets = count_packets(machine)
    machine.up("MOORINGS_LAB_EGRESS=closed", egress="open")
    machine.run("moorings node add --name $LAB")
    machine.pod("client")
    machine.pod("pulling", "nginx", wait=False)
    assert [machine.fetch(f"http://{host}/", seconds=3) for host in (ROUTER, "wiki")] == ["", ""]
    machine.wait("kubectl get events | grep ErrImagePull")
    assert (packets(), world.questions, machine.listed()["egress"]) == (0, [], "closed")

    machine.run("moorings up $LAB")
    assert machine.fetch("http://wiki.corp.example/") == "wiki"
    assert packets() > 0


def test_apply_closes_and_opens_a_running_lab_and_changes_its_host_ports(machine, world):
    world.page(machine.netns, ("127.0.0.1", 8001), "on loopback")
    machine.up()
    machine.pod("client")
    for egress, pages in {"closed": ["", ""], "open": ["wiki", "on loopback"]}.items():
        machine.cluster_file(egress=egress, hostPorts=[8001])
        machine.run("moorings apply -f cluster.yaml --name $LAB")
        assert [machine.fetch(f"http://{host}/", seconds=5) for host in (ROUTER, "host.moorings.internal:8001")] == pages
        assert machine.listed()["egress"] == egress


def test_fixtures_are_closed_unless_their_file_asks(machine, world):
    (machine.directory / "test_lan.py").write_text(FIXTURES)
    assert "2 passed" in machine.run("pytest -q test_lan.py", timeout=280).stdout


def test_the_demo_makes_no_outside_request(machine, world):
    packets = count_packets(machine)
    machine.run("MOORINGS_LAB_NAME=$LAB moorings demo", timeout=280)
    assert (packets(), world.questions, machine.listed()["egress"]) == (0, [], "open")


def test_link_local_hosts_the_clusters_ranges_and_the_machines_loopback_are_not_reached(machine, world):
    addresses = ("169.254.9.9", "10.96.7.7", "10.64.200.7", "10.0.2.2")
    world.page(machine.netns, ("127.0.0.1", 80), "on loopback")
    machine.up()
    for address in addresses:
        assert machine.output(f"ip -n world address add {address} dev lo; curl http://{address}/") == "wiki"
    curl = "moorings exec $LAB/node-1 -- curl --max-time 3"
    pages = {address: machine.run(f"{curl} http://{address}/", check=False).stdout for address in (*addresses, "169.254.77.2")}
    assert {address: page for address, page in pages.items() if page} == {"10.0.2.2": "wiki"}


def test_a_way_out_that_does_not_start_fails_up_only_if_the_file_asks_for_it(machine):
    machine.run("mkdir bin; cat >bin/slirp4netns; chmod +x bin/*", stdin="#!/bin/sh\necho no tap for you >&2; exit 1\n")
    machine.cluster_file(egress="open")
    before = machine.state()
    done = machine.run("PATH=$PWD/bin:$PATH moorings up -f cluster.yaml --name $LAB", check=False)
    assert done.returncode == 1
    assert "no tap for you" in done.stderr
    assert machine.state() == before
    assert "warning: the lab is closed" in machine.up("PATH=$PWD/bin:$PATH").stderr
    assert machine.listed()["egress"] == "closed"

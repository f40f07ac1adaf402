from pathlib import Path

import pytest

from moorings_core.clusters.lifecycle.cluster_text import store_on
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.clusters.lifecycle.membership import Membership
from moorings_core.clusters.lifecycle.server_guards import require_store
from moorings_core.clusters.lifecycle.server_set import ServerSet
from moorings_core.config import load_text
from moorings_core.kubernetes.store.active_store import ActiveStore

from .hosts import host

SERVER = ("server",)
RESTORE = "`moorings cluster restore -f shop.yaml BACKUP`"
THREE = (1, 2, 3)


def member(number, servers, roles=SERVER, generation=1):
    addresses = {f"host-{n}": f"192.0.2.{n}" for n in servers}
    facts = {"data": {"agent"}}
    if servers == (number,):
        facts = {"data": {"server"}, "store": ActiveStore("sqlite")}
    elif number in servers:
        facts = {"data": {"server", "etcd"}, "store": ActiveStore("etcd", store_on(addresses.values(), {}).parameters)}
    found = host(number, roles, membership=Membership("shop", "u", f"host-{number}", [], addresses, {}, generation), **facts)
    found.addresses = (f"192.0.2.{number}",)
    return found


def judged(*hosts, outsiders=(), unseen=(), has_quorum=False):
    servers = ServerSet.of(load_text(""), "u", hosts, outsiders)
    require_store(servers, hosts, unseen, Path("shop.yaml"), has_quorum=has_quorum)
    return servers


@pytest.mark.parametrize("servers", [(1,), THREE])
def test_servers_that_match_the_file_need_no_step(servers):
    assert judged(*(member(number, servers) for number in servers)).steps() == []


def test_a_lost_store_or_majority_is_refused_with_the_way_back():
    with pytest.raises(Refused, match=f"no server has the cluster's data: {RESTORE}"):
        judged(host(1, SERVER), member(2, (1,), ("node",)))
    with pytest.raises(Refused, match=f"without the data of host-2, host-3.*{RESTORE}"):
        judged(member(1, THREE), host(2, SERVER), host(4, SERVER))
    with pytest.raises(Refused, match="shop-old-1 may hold the cluster's only data"):
        judged(host(1, SERVER), unseen=["shop-old-1"])


def test_an_interrupted_shrinking_goes_on_because_etcd_has_its_quorum():
    (step,) = judged(member(1, THREE), has_quorum=True).steps()
    assert step.change == "host-1, host-2, host-3 -> host-1"


def test_an_emptied_server_gets_a_new_member():
    assert "replace its member" in judged(host(1, SERVER), member(2, THREE), member(3, THREE)).steps()[0].change


def test_a_server_that_returns_after_its_replacement_is_stale_unless_it_has_the_last_copy():
    old = member(1, (1,), ("node",))
    assert judged(old, member(2, (2,), generation=2)).stale == [old]
    servers = judged(old, host(2, SERVER), member(3, (2,), ("node",), generation=2))
    assert (servers.stale, servers.holders) == ([], [old])


def test_neither_of_two_stores_is_given_up():
    with pytest.raises(Refused, match="host-2, host-1 have separate stores"):
        judged(host(2, SERVER, data={"server"}, store=ActiveStore("sqlite")), outsiders=[member(1, (1,))])


def test_a_restore_takes_no_store_from_a_former_server():
    old = member(1, THREE)
    servers = ServerSet.of(load_text(""), "u", [host(4, SERVER)], [old], is_restore=True)
    assert (servers.holders, servers.stale, servers.lost) == ([], [old], [])


def test_a_record_without_a_generation_is_older_than_its_successor():
    roster = Membership.loads('{"format": 1, "cluster": "shop", "uid": "u", "name": "a", "addresses": [], "servers": {"a": "::1"}}').roster
    assert roster.successor(roster.servers, {}) is roster
    assert roster.successor({"b": "::2"}, {}).generation > roster.generation

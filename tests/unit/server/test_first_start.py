"""A server's first start on a cloned machine, with a wrong clock or with part of its keys; and what its children inherit."""

import subprocess
from datetime import UTC, datetime, timedelta

import pytest

from moorings_core.base.pki.authority import IncompleteAuthority
from moorings_core.base.pki.validity import validity
from moorings_core.clusters.keys.certificates import prepare_pki
from moorings_core.config import load_text
from moorings_core.kernel import oom_score
from moorings_core.kernel.parent_death_signal import tied
from moorings_core.kubernetes.api.identity_lease import IdentityLease, address_of, identity_of, list_live_leases


async def test_clones_have_their_own_leases_and_delete_only_their_own_former_one(api, tmp_path):
    await IdentityLease(api.client, identity_of(tmp_path), "192.0.2.2").renew(10)
    for address in ("192.0.2.1", "192.0.2.2"):
        lease = IdentityLease(api.client, identity_of(tmp_path, address), address)
        await lease.delete_former(identity_of(tmp_path))
        await lease.renew(10)
        assert sorted(map(address_of, await list_live_leases(api.client))) == ["192.0.2.1", "192.0.2.2"]


def test_first_certificates_stay_valid_when_the_clock_is_set_back_by_a_time_zone(tmp_path):
    prepare_pki(tmp_path, load_text(""), "192.0.2.1")
    for name in ("ca.crt", "server.crt", "agent-client.crt"):
        assert validity((tmp_path / name).read_bytes()).begin < datetime.now(UTC) - timedelta(hours=14)


@pytest.mark.parametrize(("missing", "kept"), [("ca.key", "ca.crt"), ("ca.crt", "ca.key")])
def test_half_a_ca_is_not_replaced(tmp_path, missing, kept):
    prepare_pki(tmp_path, load_text(""), "192.0.2.1")
    before = (tmp_path / kept).read_bytes()
    for name in (missing, "server.crt"):
        (tmp_path / name).unlink()
    with pytest.raises(IncompleteAuthority, match=missing):
        prepare_pki(tmp_path, load_text(""), "192.0.2.1")
    assert (tmp_path / kept).read_bytes() == before


@pytest.mark.parametrize(("own", "expected"), [("-999", "0"), ("1000", "1000")])
def test_children_lose_the_protection_from_the_oom_killer(tmp_path, monkeypatch, own, expected):
    """A negative adjustment needs CAP_SYS_RESOURCE, so the child really inherits 1000."""
    (tmp_path / "own").write_text(own)
    monkeypatch.setattr(oom_score, "ADJUSTMENT", tmp_path / "own")
    command = ["choom", "-n", "1000", "--", *tied(["cat", "/proc/self/oom_score_adj"])]
    assert subprocess.check_output(command, text=True).strip() == expected

"""`up -f` keeps what swaps have changed, field by field."""

import pytest

from moorings_core.config import load_text
from moorings_labs.lifecycle.kept_swaps import with_swaps_kept

ETCD = "server: {store: {backend: etcd, parameters: {endpoints: 'http://192.0.2.1:2379'}}}"
BTRFS = "storage: [{name: local, backend: btrfs, default: true}]"


@pytest.mark.parametrize(
    ("text", "stored", "expected"),
    [
        ("network: {mtu: 1300}", ETCD, f"{ETCD}\nnetwork: {{mtu: 1300}}"),
        ("network: {mtu: 1300}", "network: {backend: routed, mtu: 1400}", "network: {backend: routed, mtu: 1300}"),
        ("network: {backend: underlay}", "network: {backend: routed}", "network: {backend: underlay}"),
        ("", BTRFS, BTRFS),
        ("storage: []", BTRFS, "storage: []"),
    ],
)
def test_only_fields_that_the_file_changes_replace_the_stored_ones(text, stored, expected):
    assert load_text(with_swaps_kept(text, "", stored)) == load_text(expected)


def test_a_password_that_a_swap_has_changed_stays():
    text = "network: {backend: routed, parameters: {bgp: {asn: 64512, peers: [{address: 192.0.2.1, asn: 64513, password: old}]}}}"
    stored = text.replace("old", "new")
    assert load_text(with_swaps_kept(text, text, stored)) == load_text(stored)

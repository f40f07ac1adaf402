"""What is decided about Ceph without one: a lab's defaults, parameters, keys as people save them, and the documented caps."""

import base64
import struct
from pathlib import Path

import pytest

from moorings_core.config import load_text
from moorings_core.config.parameters import Use, problems
from moorings_csi.ceph.credentials import Credentials
from moorings_csi.ceph.parameters import DIRECTORY, FILESYSTEM, POOL
from moorings_csi.errors import InvalidRequest
from moorings_labs.ceph import defaults, setup
from moorings_labs.layout import Layout
from moorings_labs.networking.load_balancer_pool import with_pools

LAYOUT = Layout("lab", 7)
KEY = "AQAAAAAAAAAAABAAMDEyMzQ1Njc4OWFiY2RlZg=="


@pytest.mark.parametrize(
    ("storage", "own", "monitors"),
    [
        ("[{name: a, backend: ceph}, {name: b, backend: ceph}, {name: c, backend: cephfs}]", "abc", ["100.64.7.250:3300"]),
        ("[{name: a, backend: ceph, parameters: {monitors: [192.0.2.1]}}, {name: c, backend: cephfs}]", "", ["192.0.2.1"]),
        ("[{name: a, backend: image}, {name: c, backend: cephfs, parameters: {client: kernel}}]", "c", ["100.64.7.250:3300"]),
    ],
)
def test_a_lab_has_its_own_ceph_for_entries_without_monitors(storage, own, monitors):
    text = with_pools(f"storage: {storage}", LAYOUT)
    entries = load_text(text).storage
    assert [entry.name for entry in defaults.on_own_ceph(LAYOUT, entries)] == list(own)
    assert list(entries[-1].parameters["monitors"]) == monitors
    assert with_pools(text, LAYOUT) == text


@pytest.mark.parametrize(
    ("backend", "name", "value"),
    [
        *(("ceph", "monitors", value) for value in ([], ["a\nkey = b"], ["192.0.2.1:70000"], ["2001:db8::1"], ["a"] * 33, {"a": 1})),
        *(("ceph", "pool", value) for value in ("--help", "a/b", "a@b", "a" * 64)),
        *(("cephfs", "directory", value) for value in ("/", "relative", "/a/../b", "/a,b")),
    ],
)
def test_parameters_that_would_not_stay_text_are_refused(backend, name, value):
    assert [problem.path for problem in problems(Use("storage", backend, "p", {name: value}))] == [f"p.{name}"]


@pytest.mark.parametrize("text", [KEY, f"\ufeff{KEY}\r\n", f'[client.moorings]\n\tkey = {KEY}\n\tcaps mon = "profile rbd"\n'])
def test_a_key_is_read_as_it_was_saved(text):
    ceph = Credentials(["[2001:db8::1]:3300"], "", None).of({"userID": "client.moorings\n", "userKey": text})
    assert (ceph.user, ceph.key) == ("moorings", KEY)
    assert KEY not in repr(ceph)


@pytest.mark.parametrize("text", ["{}", "[client.moorings]\n\tkey = {}\n"])
def test_an_aes256k_key_is_read(text):
    key = base64.b64encode(struct.pack("<HIIH", 2, 1_790_000_000, 0, 32) + bytes(range(32))).decode()
    assert Credentials(["a"], "", None).of({"userID": "moorings", "userKey": text.format(key)}).key == key


@pytest.mark.parametrize("text", ["", KEY[1:], KEY[:32], base64.b64encode(KEY.encode()).decode(), f"{KEY}\n{KEY}"])
def test_anything_else_is_refused_without_being_quoted(text):
    with pytest.raises(InvalidRequest, match="userKey") as refusal:
        Credentials(["a"], "", None).of({"userID": "moorings", "userKey": text})
    assert KEY[1:] not in str(refusal.value)


def test_labs_and_tests_have_the_documented_caps():
    page = (Path(__file__).parents[3] / "docs/guides/ceph.md").read_text()
    for user, caps in ((setup.RBD_USER, setup.rbd_caps([POOL])), (setup.CEPHFS_USER, setup.cephfs_caps(FILESYSTEM, DIRECTORY))):
        words = " ".join(f"{service} '{cap}'" for service, cap in caps.items())
        assert f"ceph auth get-or-create-key client.{user} {words} >" in " ".join(page.replace("\\\n", "").split())

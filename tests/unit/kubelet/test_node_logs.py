"""The /logs/ endpoint: the node's log files are listed and read as the kubelet's clients expect, and nothing else."""

import os
from urllib.parse import quote

import pytest

from moorings_core.base.http.message import Request
from moorings_core.kubernetes.kubelet import node_logs


@pytest.fixture
def logs(tmp_path):
    root = tmp_path / "log"
    (root / "deep").mkdir(parents=True)
    (root / "syslog").write_text("0123456789")
    (root / "a b<").write_bytes(b"\0")
    (root / "near").symlink_to("syslog")
    (tmp_path / "secret").write_text("secret")
    (root / "far").symlink_to(tmp_path / "secret")
    os.mkfifo(root / "pipe")
    return root


async def asked(logs, path, method="GET", **headers):
    answer = await node_logs.answer(Request(method, quote(path), headers, b"", {}), logs)
    body = answer.body if answer.stream is None else b"".join([piece async for piece in answer.stream])
    return answer.status, body.decode(), answer.headers


async def test_directories_are_listed_and_files_read(logs):
    status, listed, _ = await asked(logs, "/logs/")
    assert status == 200
    assert '<a href="deep/">deep/</a>\n' in listed
    assert '<a href="a%20b%3C">a b&lt;</a>\n' in listed
    assert (await asked(logs, "/logs/deep"))[2]["Location"] == "deep/"
    assert (await asked(logs, "/logs/syslog"))[:2] == (await asked(logs, "/logs/near"))[:2] == (200, "0123456789")


@pytest.mark.parametrize(
    "path", ["/logs/none", "/logs/far", "/logs/pipe", "/logs/../secret", "/logs/deep/../../secret", "/logs/syslog/x", "/logs/\0"]
)
@pytest.mark.security(16)
async def test_node_logs_serves_nothing_outside_its_directory(logs, path):
    assert (await asked(logs, path))[:2] == (404, "404 page not found\n")


@pytest.mark.parametrize(
    ("wanted", "status", "body", "told"),
    [
        ("bytes=2-4", 206, "234", "bytes 2-4/10"),
        ("bytes=8-", 206, "89", "bytes 8-9/10"),
        ("bytes=-3", 206, "789", "bytes 7-9/10"),
        ("bytes=5-99", 206, "56789", "bytes 5-9/10"),
        ("bytes=10-", 416, "", "bytes */10"),
        ("lines=1-2", 200, "0123456789", None),
    ],
)
async def test_node_logs_serves_byte_ranges(logs, wanted, status, body, told):
    found = await asked(logs, "/logs/syslog", range=wanted)
    assert (found[0], found[1], found[2].get("Content-Range")) == (status, body, told)


async def test_node_logs_allows_only_get_and_head(logs):
    assert (await asked(logs, "/logs/syslog", "DELETE"))[0] == 405
    assert (await asked(logs, "/logs/syslog", "HEAD"))[1:] == (
        "",
        {"Content-Type": node_logs.PLAIN, "Accept-Ranges": "bytes", "content-length": "10"},
    )

"""`moorings cluster backups` on an S3 service with a private authority, another region, and passing errors."""

import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from click.testing import CliRunner

from moorings_core import cli
from moorings_core.base.pki.authority import Authority

pytestmark = pytest.mark.slow
NAME = "shop-20250101T000000Z-12345678.backup"
FILE = "metadata: {name: shop}\nmachines: {hosts: [{address: 192.0.2.10, roles: [server, node]}]}\n"


class Listing(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.regions.append(self.headers["Authorization"].split("/")[2])
        status, code = self.server.errors.pop() if self.server.errors else (200, "")
        body = (
            f"<Error><Code>{code}</Code></Error>"
            if code
            else f"<ListBucketResult><Contents><Key>{NAME}</Key><Size>1</Size></Contents></ListBucketResult>"
        )
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())


@pytest.fixture
def s3(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.setenv(name, "test")
    authority = Authority.create("s3")
    issued = authority.issue("s3", hosts=["127.0.0.1"])
    (tmp_path / "ca.pem").write_bytes(authority.cert_pem)
    (tmp_path / "s3.pem").write_bytes(issued.cert_pem + issued.key_pem)
    (tmp_path / "metal.yaml").write_text(FILE)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("s3.pem")
    with ThreadingHTTPServer(("127.0.0.1", 0), Listing) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.regions, server.errors = [], []
        threading.Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


def backups(s3, options):
    return CliRunner().invoke(
        cli.group, f"cluster backups -f metal.yaml s3://backups --endpoint https://127.0.0.1:{s3.server_port} {options}"
    )


def test_the_authority_and_the_region_apply_and_passing_errors_are_repeated(s3):
    assert "CERTIFICATE_VERIFY_FAILED" in str(backups(s3, "").exception)
    s3.errors = [(500, "InternalError"), (503, "SlowDown")]
    assert NAME in backups(s3, "--ca-file ca.pem --region fr-par").stdout
    assert s3.regions == ["fr-par"] * 3


def test_a_refusal_is_not_repeated(s3):
    s3.errors = [(403, "AccessDenied")]
    assert "AccessDenied" in str(backups(s3, "--ca-file ca.pem").exception)

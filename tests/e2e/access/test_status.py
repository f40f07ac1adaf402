"""`moorings cluster status` with kubeconfigs that name a silent server, or are about to expire."""

import socket

import pytest
import yaml
from click.testing import CliRunner

from moorings_core import cli
from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.kubeconfig import kubeconfig

pytestmark = pytest.mark.slow


def problems(path):
    result = CliRunner().invoke(cli.group, f"cluster status --kubeconfig {path}")
    assert result.exit_code == 1, result.exception
    return result.stdout, "\n".join(line for line in result.stdout.splitlines() if line.startswith("!"))


def test_another_server_of_the_kubeconfig_is_asked(server, tmp_path):
    server.wait_for("the server's Lease", lambda: "1 running" in problems(server.data / "pki/admin.kubeconfig")[0])
    document = yaml.safe_load((server.data / "pki/admin.kubeconfig").read_text())
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        silent = f"https://127.0.0.1:{closed.getsockname()[1]}"
        extension = {"name": "moorings.dev/servers", "extension": {"urls": [silent, "https://127.0.0.1:port", server.url]}}
        document["clusters"][0]["cluster"] |= {"server": silent, "extensions": [extension]}
        (tmp_path / "config").write_text(yaml.safe_dump(document))
        output, failed = problems(tmp_path / "config")
    assert "1 running" in output
    assert f"{silent} is silent or not ready, so {server.url} was asked" in failed
    assert server.kubectl("--server", server.url, "get", "--raw", "/readyz", config=tmp_path / "config").stdout == "ok"


def test_the_end_of_the_certificate_in_use_is_a_problem_in_its_last_month(server, tmp_path):
    authority = Authority.load_or_create(server.data / "pki", "moorings")
    issued = authority.issue("brief", organizations=["system:masters"], days=1)
    (tmp_path / "config").write_bytes(kubeconfig("moorings", server.url, authority.cert_pem, "brief", issued))
    assert "the certificate of this kubeconfig expires on" in problems(tmp_path / "config")[1]
    output, failed = problems(server.data / "pki/admin.kubeconfig")
    assert "this kubeconfig expires on" in output
    assert "this kubeconfig" not in failed

"""Files as people save and type them: encodings, line ends, spaces, quotes, documents. YAML's own reader says what the result means."""

import codecs
import io
import sys
from pathlib import Path

import pytest
import yaml

from moorings_core.base.pki.authority import Authority
from moorings_core.base.text_files import UnreadableText, pem, read_text
from moorings_core.client import kubeconfig
from moorings_core.config import ConfigError, load_file, read
from moorings_core.ports.errors import MooringsError
from moorings_core.processes.server.main import static_tokens

FILE = "# Größe\nnetwork:\n  backend: routed\n  podCIDRs:\n  - 10.70.0.0/16\nmetadata: {name: demo}\n"


def saved(tmp_path, data):
    file = tmp_path / "cluster.yaml"
    file.write_bytes(data)
    return file


@pytest.mark.parametrize(
    "data",
    [
        pytest.param(codecs.BOM_UTF8 + FILE.encode(), id="UTF-8 with a byte-order mark"),
        pytest.param(FILE.encode("utf-16"), id="UTF-16, Notepad's Unicode"),
        pytest.param(codecs.BOM_UTF16_BE + FILE.encode("utf-16-be"), id="UTF-16 big endian"),
        pytest.param(FILE.encode("utf-16-le"), id="UTF-16 without a mark"),
        pytest.param(FILE.encode("utf-32"), id="UTF-32"),
        pytest.param(FILE.replace("\n", "\r\n").encode(), id="CRLF"),
        pytest.param(FILE.replace("\n", "\r").encode(), id="CR"),
        pytest.param(FILE.replace("\n", "\r\n").encode("utf-16"), id="UTF-16 with CRLF"),
        pytest.param(f"---\n{FILE}---\n".encode(), id="dashes before and behind"),
        pytest.param(f"{FILE}...\n---\n# nothing\n".encode(), id="an empty document behind"),
        pytest.param(f"---\n---\n{FILE}".encode(), id="an empty document before"),
        pytest.param(FILE.replace("  ", "\u00a0\u00a0").replace(": ", ":\u00a0").encode(), id="non-breaking spaces"),
        pytest.param(FILE.replace("routed", "routed\u00a0").encode(), id="non-breaking space at the end"),
        pytest.param(FILE.replace(": r", ":\tr").replace("routed", "routed\t# by routes").encode(), id="tabs behind keys and values"),
        pytest.param(
            b'{\n\t"network": {"backend": "routed",\n\t\t"podCIDRs": ["10.70.0.0/16"]},\n\t"metadata": {"name": "demo"}\n}',
            id="JSON with tabs",
        ),
    ],
)
def test_a_file_has_the_same_meaning_in_every_encoding(tmp_path, data):
    file = saved(tmp_path, data)
    assert yaml.safe_load(read(file)) == yaml.safe_load(FILE)
    assert load_file(file).network.pod_cidrs == ("10.70.0.0/16",)


@pytest.mark.parametrize(
    ("data", "line", "words"),
    [
        pytest.param("metadata:\n  name: größe\n".encode("latin-1"), 2, "save the file with the encoding UTF-8", id="Latin-1 in a value"),
        pytest.param("network: {}\n# 5 €\n".encode("cp1252"), 2, "save the file with the encoding UTF-8", id="Windows-1252 in a comment"),
        pytest.param(codecs.BOM_UTF8 + b"\n\n\xe9", 3, "not UTF-8", id="a mark that is wrong"),
        pytest.param(b"network:\n\tbackend: routed\n", 2, "indented by a tab", id="tab"),
        pytest.param("network: {podCIDRs: [“10.1.0.0/16”, 10.2.0.0/16}\n".encode(), 1, "typographic quotes", id="typographic quotes"),
        pytest.param(b"network: {}\n---\nkind: Namespace\n", 3, "a second document begins here", id="two documents"),
        pytest.param(
            b"---\n---\nnetwork: {}\n---\nkind: Namespace\n", 5, "a second document begins here", id="the lines are the file's own"
        ),
        pytest.param(b"network:\n  backend:routed\n  mtu: 1400\n", 3, "a space is missing after 'backend:'", id="no space"),
        pytest.param(b"network:\n  backend: routed\n   mtu: 1400\n", 3, "check this line's indentation", id="indented too far"),
        pytest.param(b"network:\n  backend: routed\n mtu: 1400\n", 3, "check this line's indentation", id="indented too little"),
        pytest.param(b"network:\nbackend: routed\n", 2, "indent it if it belongs to network", id="not indented"),
        pytest.param(b"storage:\n  backend: btrfs\n", 2, "begin each item with '- '", id="no dash"),
        pytest.param(b"lab: {nodes: 3}\n", 1, "an item has the fields name, prefix, count", id="a number for a list"),
        pytest.param(b"```yaml\nnetwork: {}\n```\n", 1, "this line is Markdown", id="Markdown"),
        pytest.param(b"network: {backend: routed\nservices: {}\n", 2, "begins in line 1", id="open bracket"),
        pytest.param(b"# x\nnetwork: \x07\n", 2, "U+0007", id="control character"),
        pytest.param(b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR", 1, "not UTF-8", id="an image"),
    ],
)
def test_ambiguous_yaml_is_rejected_with_its_line(tmp_path, data, line, words):
    file = saved(tmp_path, data)
    with pytest.raises(MooringsError) as caught:
        load_file(file)
    assert words in str(caught.value)
    assert str(caught.value).startswith(f"{file}:{line}: ")
    assert caught.value.exit_code == 2


def test_quoted_and_block_scalars_are_unchanged(tmp_path):
    text = 'storage:\n- name: a\n  parameters:\n    class: {x: "a:\t b\u00a0"}\n    command:\n    - |\n      if\u00a0x:\n      \tthen\t\n'
    assert read(saved(tmp_path, text.encode())) == text


def test_a_file_can_be_read_from_standard_input(monkeypatch):
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(FILE.encode("utf-16"))))
    assert load_file(Path("-")).network.backend == "routed"


def test_errors_have_the_file_s_line_numbers_after_an_empty_document(tmp_path):
    with pytest.raises(ConfigError) as caught:
        load_file(saved(tmp_path, b"---\n# none\n---\nnetwork:\n  backnd: x\n"))
    assert caught.value.line == 5


def test_pem_files_of_other_editors_are_what_openssl_reads(tmp_path):
    plain = b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
    assert pem(plain, "x") == plain
    for data in (codecs.BOM_UTF8 + plain, plain.decode().encode("utf-16"), plain.replace(b"\n", b"\r"), "# Größe\n".encode() + plain):
        assert pem(data, "x") == plain
    with pytest.raises(UnreadableText, match="openssl x509 -inform der"):
        pem(b"0\x82\x03\x0d\xff", "ca.der")


def test_a_kubeconfig_and_its_pem_files_saved_on_windows_lead_to_the_server(tmp_path):
    authority = Authority.load_or_create(tmp_path / "pki", "demo")
    admin = authority.issue("admin")
    parts = {"ca.crt": authority.cert_pem, "admin.crt": admin.cert_pem, "admin.key": admin.key_pem}
    for name, data in parts.items():
        (tmp_path / name).write_bytes(codecs.BOM_UTF8 + data.replace(b"\n", b"\r\n"))
    cluster = {"server": "https://192.0.2.1:6443", "certificate-authority": "ca.crt"}
    user = {"client-certificate": "admin.crt", "client-key": "admin.key"}
    document = {
        "clusters": [{"name": "demo", "cluster": cluster}],
        "users": [{"name": "admin", "user": user}],
        "contexts": [{"name": "demo", "context": {"cluster": "demo", "user": "admin"}}],
        "current-context": "demo",
    }
    found = kubeconfig.load(saved(tmp_path, yaml.safe_dump(document).replace("\n", "\r\n").encode("utf-16")))
    assert found.server == cluster["server"]
    assert [each["subject"] for each in kubeconfig.tls_context(found).get_ca_certs()], "OpenSSL has read the authority"


def test_static_token_files_saved_by_a_spreadsheet_are_accepted(tmp_path):
    (tmp_path / "tokens.csv").write_bytes(codecs.BOM_UTF8 + b'abc,ann,1,"dev,ops"\r\n\r\ndef,bob\r\n')
    assert {token: (user.name, user.groups[:-1]) for token, user in static_tokens(tmp_path).items()} == {
        "abc": ("ann", ("dev", "ops")),
        "def": ("bob", ()),
    }


def test_other_text_needs_a_known_encoding(tmp_path):
    assert read_text(saved(tmp_path, "a,é\r\n".encode("utf-16"))) == "a,é\n"
    with pytest.raises(UnreadableText, match=r"cluster.yaml:2: .* UTF-8"):
        read_text(saved(tmp_path, "a\né\n".encode("latin-1")))

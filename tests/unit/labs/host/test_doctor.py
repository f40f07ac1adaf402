"""`moorings doctor`: results of successful and failed checks."""

import shutil
import socket

import pytest

from moorings_core.kernel import filesystems
from moorings_labs.host.doctor import VERDICTS, Check, MissingRequirement, all_checks, examine, link, reflink, require

GOOD = Check("good", lambda: "", "nothing")
NEEDED = Check("bad", lambda: "the thing is not there (apt-get install thing)", "pods", needed=True)
OPTIONAL = Check("rare", lambda: "this kernel has no rare", "rare volumes")


def test_verdicts_come_in_the_order_of_the_checks():
    assert [(f.area, VERDICTS[f.verdict]) for f in examine([GOOD, NEEDED, OPTIONAL])] == [
        ("good", "ok"),
        ("bad", "FAILED"),
        ("rare", "missing"),
    ]


def test_a_missing_requirement_is_reported_in_one_sentence():
    with pytest.raises(MissingRequirement) as error:
        require([GOOD, OPTIONAL, NEEDED])
    assert str(error.value) == (
        "the thing is not there (apt-get install thing). This is required for pods; `moorings doctor` lists all checks"
    )


def test_optional_checks_do_not_prevent_a_lab():
    require([GOOD, OPTIONAL])
    assert OPTIONAL.probe()


def test_missing_reflink_support_is_reported_with_advice(tmp_path, monkeypatch):
    monkeypatch.setattr(filesystems, "shares_blocks", lambda one, other: False)
    assert "poolFsType: xfs" in reflink(tmp_path / "not" / "there" / "yet")
    monkeypatch.setattr(filesystems, "shares_blocks", lambda one, other: other.exists())
    assert reflink(tmp_path) == ""
    assert list(tmp_path.iterdir()) == [], "nothing is left behind"


def test_what_storage_needs_is_looked_for():
    names = {check.name for check in all_checks()}
    assert {"loop", "ext4", "xfs", "btrfs", "reflink"} <= names


def test_sctp_is_missing_where_no_socket_of_it_can_be_had(monkeypatch):
    check = next(check for check in all_checks() if check.name == "sctp")

    def no_socket(*_):
        raise OSError(93, "Protocol not supported")

    monkeypatch.setattr(socket, "socket", no_socket)
    (finding,) = examine([check])
    assert (finding.verdict, finding.text) == ("warning", "this kernel has no SCTP sockets (Protocol not supported)")
    assert "SCTP" in finding.costs and not finding.is_error


def test_file_systems_are_known_by_the_kernel_s_own_word():
    assert filesystems.is_known("tmpfs") and not filesystems.is_known("carrierpigeonfs")


def test_a_program_that_is_missing_is_not_said_to_be_a_lack_of_the_kernel(monkeypatch, tmp_path):
    (tmp_path / "unshare").symlink_to(shutil.which("unshare"))
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr("moorings_core.base.programs.SEARCH", str(tmp_path))
    (nftables,) = [check for check in all_checks() if check.name == "nf_tables"]
    assert nftables.probe() == "nft is not installed (apt-get install nftables)"
    assert link("veth") == "ip is not installed (apt-get install iproute2)"

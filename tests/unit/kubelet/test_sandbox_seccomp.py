"""The seccomp profile of sandboxes as a file."""

import json

from moorings_core.kubernetes.kubelet import sandbox_seccomp


def test_a_profile_is_put_right_and_left_alone_when_it_is(tmp_path):
    path = sandbox_seccomp.install(tmp_path)
    written = json.loads(path.read_text())
    assert written["defaultAction"] == "SCMP_ACT_ERRNO"
    assert {"pause", "wait4", "execve"} <= set(written["syscalls"][0]["names"])
    assert not {"mount", "ptrace", "socket", "unshare"} & set(written["syscalls"][0]["names"])
    before = path.stat().st_ino
    assert sandbox_seccomp.install(tmp_path) == path and path.stat().st_ino == before
    path.write_text("{}")
    assert json.loads(sandbox_seccomp.install(tmp_path).read_text()) == written

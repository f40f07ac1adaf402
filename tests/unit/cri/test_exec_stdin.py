"""Commands below a shell that holds their output: invisible to everything but the container runtime."""

import os
import shutil
import subprocess

import pytest

from moorings_core.kubernetes.cri import exec_stdin

SHELLS = [shell for shell in ("sh", "bash", "dash") if shutil.which(shell)]


def run(command, given=b""):
    done = subprocess.run(command, input=given, capture_output=True, check=False, timeout=20)
    return done.returncode, done.stdout, done.stderr


@pytest.mark.parametrize("shell", SHELLS)
@pytest.mark.parametrize(
    ("script", "result"),
    [
        ("cat; echo no >&2; exit 7", (7, b"in", b"no\n")),
        ("kill -9 $$", (137, b"", b"")),
        ('printf "%s|" "$@"', (0, b'a b|$c|"|', b"")),
        ("echo still >&3", None),
    ],
)
def test_exec_returns_the_exit_code_of_the_command(shell, script, result):
    command = [shell, "-c", script, "name", "a b", "$c", '"']
    code, out, err = run(exec_stdin.holding_output(command), b"in")
    if result is None:
        assert code and not out and b"3" in err, "the command has no other files than it would have"
    else:
        assert (code, out, err) == result


@pytest.mark.parametrize("shell", SHELLS)
def test_output_stays_open_until_the_command_ends(shell, tmp_path):
    gate = tmp_path / "gate"
    os.mkfifo(gate)
    command = exec_stdin.holding_output([shell, "-c", f"exec >/dev/null 2>&1; read word < {gate}"])
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as running:
        with gate.open("w") as go:  # opens when the command reads, and so has given its output away
            os.set_blocking(running.stdout.fileno(), False)
            os.set_blocking(running.stderr.fileno(), False)
            assert [running.stdout.read(), running.stderr.read()] == [None, None], "an end would be read as b''"
            go.write("on\n")
        assert running.wait(20) == 0


def test_a_command_without_shell_is_looked_up_first():
    assert exec_stdin.is_shell(["/bin/bash", "-c", "x"])
    assert not exec_stdin.is_shell(["tar", "x"])
    assert run(exec_stdin.looked_for(["tar", "x"]))[0] == 0
    assert run(exec_stdin.looked_for(["no-such-program"]))[0] != 0
    assert run(exec_stdin.holding_output(["tr", "a", "b"]), b"aa") == (0, b"bb", b"")

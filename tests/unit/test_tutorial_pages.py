"""The reader of the tutorials notices wrong output and failed commands, so the tests that use it can fail."""

import subprocess

import pytest

from tests.support.tutorial_pages import matches, outputs_of, script_of, steps_of


@pytest.mark.parametrize(
    ("shown", "printed", "is_match"),
    [
        ("610 sent in 30.5 s, 0 failed, p50 1.3 ms\n", "12 sent in 2.0 s, 0 failed, p50 11.0 ms\n", True),
        ("610 sent in 30.5 s, 0 failed\n", "610 sent in 30.5 s, 10 failed\n", False),
        ("network-7cda6379   10.0.0.1  35s\n", "network-12345678 192.0.2.77 2m3s\n", True),
        ("a\n...\nd\n", "a\nb\nc\nd\n", True),
        ("...\nb\n...\na\n", "a\nb\n", False),
        ("0 failed, ...\n", "0 failed, p50 1 ms, 1 TCP retransmits\n", True),
        ("", "a warning\n", False),
        ("3/3\n", "2/3\n", False),
    ],
)
def test_only_what_varies_between_runs_may_differ(shown, printed, is_match):
    assert matches(shown, printed) == is_match


def test_a_failed_command_ends_the_run_unless_the_page_prints_its_exit_code(tmp_path):
    page = "```yaml\n# a.yaml\nb: $c\n```\n\n```console\n$ cat a.yaml missing 2>&-\n$ echo $?\n1\n$ false\n$ echo too far\n```\n"
    result = subprocess.run(["bash", "-c", script_of(steps_of(page))], cwd=tmp_path, capture_output=True, text=True)
    assert (result.returncode, outputs_of(result.stdout)) == (1, ["", "# a.yaml\nb: $c\n", "1\n", ""])

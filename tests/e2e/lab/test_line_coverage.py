"""The marks of `make coverage`."""

import subprocess
import sys

import pytest

from tests.line_coverage import marks, recorder

pytestmark = pytest.mark.lab
MARK_LINE_2 = """
import runpy, sys
recorder, folder, source = sys.argv[1:]
offsets, marks = runpy.run_path(recorder)["open_marks"](folder)
marks[offsets[source] + 2] = 1
"""


@pytest.fixture
def source(tmp_path):
    file = tmp_path / "source.py"
    file.write_text("one\ntwo\nthree\n")
    marks.create(tmp_path, [file])
    return file


def test_a_line_that_a_node_marks_is_collected(lab, source, tmp_path):
    try:
        lab.moorings("exec", "node-1", "--", sys.executable, "-c", MARK_LINE_2, recorder.__file__, str(tmp_path), str(source))
    finally:
        lines = marks.collect(tmp_path)
    assert lines == {str(source): [2]}


def test_a_second_run_starts_empty_and_refuses_the_first_ones_label(source, tmp_path):
    index = tmp_path / recorder.INDEX
    first = tmp_path / "first"
    first.mkdir()
    try:
        subprocess.run([sys.executable, "-c", MARK_LINE_2, recorder.__file__, tmp_path, source], check=True)
        (first / recorder.INDEX).write_bytes(index.read_bytes())
        marks.create(tmp_path, [source])
        with pytest.raises(OSError, match="no longer holds"):
            recorder.open_marks(first)
    finally:
        lines = marks.collect(tmp_path)
    assert lines == {str(source): []}

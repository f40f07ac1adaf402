"""Sets of ranges, and unchanged ranges of files, held against sets of single bytes."""

from contextlib import closing

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.kernel.extents import Extent
from moorings_core.volumes.copier.changed_blocks import unchanged_ranges
from moorings_core.volumes.copier.errors import CopyFailed
from moorings_core.volumes.copier.ranges import merged, pieces, without
from moorings_core.volumes.copier.tree import Tree
from moorings_core.volumes.copier.tree_copy import _require_unchanged

RANGES = st.lists(st.tuples(st.integers(0, 40), st.integers(0, 40)), max_size=6).map(merged)
EXTENTS = RANGES.flatmap(
    lambda ranges: st.tuples(
        *(st.builds(Extent, st.just(a), st.just(b), st.integers(a, a + 1), st.integers(0, 1)) for a, b in pieces(ranges, 7))
    )
)


def members(ranges):
    return [number for start, end in ranges for number in range(start, end)]


def places(extents):
    return {number: (each.physical + number - each.start, each.generation) for each in extents for number in range(each.start, each.end)}


@given(RANGES, RANGES)
def test_a_difference_has_the_bytes_of_the_first_set_alone(first, second):
    assert members(without(first, second)) == sorted(set(members(first)) - set(members(second)))


@given(RANGES)
def test_pieces_have_all_bytes_and_cross_no_boundary(ranges):
    assert members(pieces(ranges, 8)) == members(ranges)
    assert all(start // 8 == (end - 1) // 8 for start, end in pieces(ranges, 8))


@given(EXTENTS, EXTENTS, RANGES)
def test_a_byte_is_unchanged_if_it_lies_where_it_lay_and_nothing_was_written_there(before, now, written):
    old, new = places(before), places(now)
    expected = [number for number, place in sorted(old.items()) if new.get(number) == place and place[0] not in members(written)]
    assert members(unchanged_ranges(before, now, written)) == expected


def test_a_directory_that_overlayfs_has_renumbered_is_no_sign_of_a_writer(tmp_path):
    (tmp_path / "file").touch()
    with closing(Tree(str(tmp_path))) as tree:
        before = tree.scan()

    def renumbered(path):
        return before | {path: before[path]._replace(identity=before[path].identity._replace(inode=1))}

    _require_unchanged(before, renumbered("."))
    with pytest.raises(CopyFailed, match="another process writes"):
        _require_unchanged(before, renumbered("./file"))

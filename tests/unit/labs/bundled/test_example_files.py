"""`moorings examples` copies, and never overwrites."""

import pytest

from moorings_labs.bundled.example_files import SUMMARIES, NoSuchExample, TargetExists, catalog, copy


def test_every_example_has_a_summary_and_a_name_of_its_own():
    names = [example.name for example in catalog()]
    assert len(set(names)) == len(names)
    assert set(SUMMARIES) <= set(names)
    assert [example.name for example in catalog() if not example.summary] == []


@pytest.mark.parametrize(("name", "file"), [("demo", "demo.yaml"), ("hello", "hello/hello.yaml"), ("monitoring", "monitoring/alerts.yaml")])
def test_a_second_copy_keeps_the_users_edits(tmp_path, name, file):
    target = copy(name, tmp_path / "new")
    (tmp_path / "new" / file).write_text("edited")
    with pytest.raises(TargetExists):
        copy(name, tmp_path / "new")
    assert (tmp_path / "new" / file).read_text() == "edited"
    assert list(target.parent.iterdir()) == [target]


def test_a_dangling_link_is_not_replaced(tmp_path):
    (tmp_path / "demo.yaml").symlink_to("elsewhere")
    with pytest.raises(TargetExists):
        copy("demo", tmp_path)


def test_an_unknown_name_is_answered_with_the_known_ones(tmp_path):
    with pytest.raises(NoSuchExample, match=r"there are: .*hello"):
        copy("../topologies", tmp_path)

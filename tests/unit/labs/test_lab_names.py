"""Names of labs: validation, the default lab of commands, and removal without side effects on other labs."""

import json

import pytest

from moorings_core.clusters.nodes.node_names import BadName, check_node
from moorings_labs import layout
from moorings_labs.cli import lab_argument
from moorings_labs.layout import Layout, State
from moorings_labs.lifecycle import removal
from moorings_labs.lifecycle.name_validation import check_lab, split_node


@pytest.fixture(autouse=True)
def place(tmp_path, monkeypatch):
    """The directory of all labs is the test's own."""
    monkeypatch.setenv(layout.ROOT, str(tmp_path / "labs"))
    return tmp_path / "labs"


def made(name, unnamed=False, cluster="moorings"):
    """Write the files of a lab as `up` does."""
    lab = Layout(name, 1)
    (lab.root / "nodes" / "server").mkdir(parents=True)
    lab.cluster_file.write_text(f"metadata: {{name: {cluster}}}\n")
    State(name, 1, (("server", "100.64.1.10"),), unnamed).save(lab)
    return lab


@pytest.mark.parametrize("name", ["demo", "t12-3", "My_Lab.2", "_x", "7", "a" * 128])
def test_names_that_docker_takes_are_labs_names(name):
    assert check_lab(name) == name


@pytest.mark.parametrize("name", ["", ".", "..", "a/b", "/tmp/x", "../labs", "-x", ".x", "a b", "a\n", "a\0", "käse", "a" * 129])
def test_names_that_are_paths_options_or_nothing_are_refused_with_the_exit_code_of_wrong_usage(name):
    with pytest.raises(BadName) as refused:
        check_lab(name)
    assert refused.value.exit_code == 2
    with pytest.raises(BadName):
        lab_argument.resolve(name)


@pytest.mark.parametrize("name", ["", "Node", "a/b", "..", "-a", "a-", "a" * 64])
def test_nodes_are_named_as_in_the_cluster_file(name):
    with pytest.raises(BadName):
        check_node(name)


def test_a_node_may_be_named_with_its_lab():
    assert split_node("node-1") == (None, "node-1")
    assert split_node("demo/node-1") == ("demo", "node-1")


@pytest.mark.parametrize("name", ["", ".", ".."])
def test_a_lab_of_the_first_release_without_a_directory_of_its_own_goes_and_leaves_all_others(place, name):
    place.mkdir()
    odd, other, pki = made(name), made("other"), made("pki")
    (place.parent / "server").mkdir()
    assert layout.load(name) is not None
    removal.check(odd)
    removal.remove(odd)
    assert layout.load(name) is None
    assert layout.load("other") is not None
    assert (other.root / "nodes" / "server").is_dir()
    assert layout.load("pki") is not None
    assert (pki.root / "nodes").is_dir()
    assert (place.parent / "server").is_dir()
    assert not (odd.root / "cluster.yaml").exists()


def test_a_lab_goes_whole(place):
    lab = made("goes-whole")  # not "demo": that one may be running, and the removal would rightly be refused
    (lab.root / "notes").write_text("written by a user")
    (lab.root / "away").symlink_to(place.parent)
    removal.check(lab)
    removal.remove(lab)
    assert list(place.iterdir()) == []
    assert place.parent.exists()


def test_a_directory_that_is_a_link_or_was_copied_is_refused(place):
    lab = made("demo")
    lab.root.rename(place.parent / "elsewhere")
    lab.root.symlink_to(place.parent / "elsewhere")
    with pytest.raises(removal.NotRemoved, match="is a link to"):
        removal.check(lab)
    lab.root.unlink()
    (place.parent / "elsewhere").rename(place / "copy")
    with pytest.raises(layout.BrokenState, match="belongs to lab 'demo', not 'copy'"):
        layout.load("copy")


@pytest.mark.parametrize("text", ["", "{", "[]", '{"name": "demo"}', '{"name": "demo", "number": 1, "nodes": [1]}'])
def test_a_state_that_cannot_be_read_is_one_sentence_and_hinders_no_other_lab(place, text):
    lab = made("demo")
    made("other")
    (lab.root / "state.json").write_text(text)
    with pytest.raises(layout.BrokenState, match=r"state\.json"):
        layout.load("demo")
    assert [state.name for state in layout.all_labs()] == ["other"]


def test_a_state_of_the_first_release_is_read(place):
    (place / "demo").mkdir(parents=True)
    (place / "demo" / "state.json").write_text(json.dumps({"name": "demo", "number": 7, "nodes": [["server", "100.64.7.10"]]}))
    assert layout.load("demo") == State("demo", 7, (("server", "100.64.7.10"),))


def test_two_labs_never_share_an_id():
    seen = {}
    first, second = next((seen[i], f"l{n}") for n in range(100_000) if (i := Layout(f"l{n}", 0).id) in seen or seen.update({i: f"l{n}"}))
    made(first)
    with pytest.raises(layout.NameTaken, match=first):
        layout.choose(second, ())


def test_without_a_name_a_verb_means_the_lab_that_up_made_without_one():
    assert lab_argument.resolve(None) == "moorings"
    made("named")
    assert lab_argument.resolve(None) == "moorings"
    made("demo", unnamed=True)
    assert lab_argument.resolve(None) == "demo"
    made("moorings")
    with pytest.raises(Exception, match="demo, moorings") as refused:
        lab_argument.resolve(None)
    assert refused.value.exit_code == 2

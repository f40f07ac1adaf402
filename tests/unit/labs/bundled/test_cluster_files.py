"""What `make_lab` and `-f` take for a cluster file."""

from pathlib import Path

import click
import pytest

from moorings_core.cli.cluster_file_argument import ClusterFile
from moorings_core.config import ConfigError, load_text
from moorings_labs.bundled.cluster_files import NoSuchClusterFile, by_name
from moorings_labs.pytest_plugin import text_of


@pytest.fixture(autouse=True)
def empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("name", sorted(by_name().keys() - {"redis-sentinel"}))  # it needs an archive that its user builds
def test_a_bundled_lab_is_found_until_the_user_has_a_copy(name):
    Path(name).mkdir()
    assert ClusterFile()(name) == by_name()[name]
    assert text_of(name).partition("manifests:")[0] == by_name()[name].read_text().partition("manifests:")[0]
    Path(name, "cluster.yaml").write_text("# edited")
    assert text_of(name) == ClusterFile()(name).read_text() == "# edited"


@pytest.mark.parametrize("text", ["", "{}", "# nothing", "lab: {}", "lab:\n" + " " * 5000])
def test_yaml_is_taken_as_it_is(text):
    assert text_of(text) == text


@pytest.mark.parametrize(("source", "suggestion"), [("dmeo", "demo"), ("rack.yml", "racks.yaml"), (Path("rack.yml"), "racks.yaml")])
def test_a_typo_is_answered_with_the_nearest_name(source, suggestion):
    Path("racks.yaml").touch()
    with pytest.raises(NoSuchClusterFile, match=f"no cluster file /.*/{source}; did you mean '{suggestion}'"):
        text_of(source)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
@pytest.mark.parametrize("paths", ["[a, 'a']", "[&first a, *first]"])
def test_a_file_is_read_as_up_reads_it(encoding, paths):
    Path("a").touch()
    Path("lab.yaml").write_text(f"# Zürich\nlab:\u00a0{{manifests: {paths}}}\n---\n", encoding=encoding)
    assert load_text(text_of("lab.yaml")).lab.manifests == (str(Path("a").absolute()),) * 2


def test_a_file_with_manifests_keeps_its_lines_and_mistakes():
    Path("lab.yaml").write_text("lab:\n  manifests: [.]\n  racks: {count: 2, count: 1}\n")
    with pytest.raises(ConfigError, match=r":3: lab.racks.count: is given twice"):
        load_text(text_of("lab.yaml"))


def test_the_command_line_suggests_a_name_too():
    with pytest.raises(click.BadParameter, match="Did you mean 'demo'"):
        ClusterFile()("dmeo")

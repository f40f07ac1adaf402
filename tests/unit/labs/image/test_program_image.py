import io
import json
import tarfile

import pytest

from moorings_labs.image import program_image
from moorings_labs.image.program_image import BadImage


def files_of(archive):
    with tarfile.open(archive) as outer:
        (manifest,) = json.load(outer.extractfile("manifest.json"))
        with tarfile.open(fileobj=io.BytesIO(outer.extractfile(manifest["Layers"][0]).read())) as layer:
            return layer.getnames()


@pytest.fixture
def project(tmp_path, monkeypatch):
    (tmp_path / "my conf/more").mkdir(parents=True)
    (tmp_path / "my conf/more/größe=1").write_text("1")
    (tmp_path / "my conf/circle").symlink_to(tmp_path)
    (tmp_path / "other").mkdir()
    for folder in ("my conf", "other"):
        (tmp_path / folder / "tool").write_text(folder)
    monkeypatch.chdir(tmp_path)
    return tmp_path


def test_programs_bring_their_libraries_and_sources_get_their_places(project):
    program_image.build("db:lab", ["ls", "my conf=/etc/db", "other/tool=/opt/", "other/tool=/opt/renamed", "other"], project / "db.tar")
    names = files_of(project / "db.tar")
    expected = {
        "usr/local/bin/ls",
        "usr/local/lib/libc.so.6",
        "etc/db/more/größe=1",
        "opt/tool",
        "opt/renamed",
        f"{project}/other/tool"[1:],
    }
    assert expected <= set(names)
    assert len(names) == len(set(names))


@pytest.mark.parametrize(
    ("name", "sources", "message"),
    [
        ("db", ["ls"], "expected a name with a tag"),
        ("db:latest", ["ls"], "other than latest"),
        ("db:lab", ["no-such-program"], "neither a file, a directory, nor a program"),
        ("db:lab", [""], "neither a file"),
        ("db:lab", ["my conf/tool", "other/tool"], "would both be /usr/local/bin/tool"),
        ("db:lab", ["."], "one of the image's own files"),
        ("db:lab", ["my conf", "other", "ls", "cat", "sh"], "name fewer"),
    ],
)
def test_a_mistake_leaves_the_old_archive(project, monkeypatch, name, sources, message):
    monkeypatch.setattr(program_image, "MAX_FILES", 5)
    (project / "db.tar").write_text("old")
    with pytest.raises(BadImage, match=message):
        program_image.build(name, sources, project / "db.tar")
    assert (project / "db.tar").read_text() == "old"


def test_a_script_without_its_interpreter_gets_a_warning(project, capsys):
    for name, line in (("start", "#!/bin/bash -e"), ("plain", "#!/usr/bin/env sh")):
        (project / name).write_text(f"{line}\ntrue")
    program_image.build("db:lab", ["start", "plain"], project / "db.tar")
    assert capsys.readouterr().err == f"warning: {project}/start needs /bin/bash, which the image lacks: add it, as in bash=/bin/bash\n"

"""Every format and every release has its samples, and every sample has a test."""

import re
from pathlib import Path

import pytest
from packaging.version import Version
from tests.stored_data import files
from tests.stored_data.catalog import RELEASES, SAMPLES

from moorings_core.base import release

ROOT = Path(__file__).parents[3]
ADVICE = "see tests/stored_data/__init__.py"


def test_every_format_has_a_sample():
    covered = {name for sample in SAMPLES.values() for name in sample.formats}
    assert covered == set(release.FORMATS), ADVICE


def test_every_earlier_release_is_in_the_catalog():
    changelog = (ROOT / "CHANGELOG.md").read_text()
    versions = re.findall(r"^## (\d+\.\d+\.\d+)\b", changelog, re.MULTILINE)
    earlier = {version for version in versions if Version(version) < Version(release.VERSION)}
    assert "0.1.0" in earlier
    assert earlier <= set(RELEASES), ADVICE


def test_the_samples_on_disk_are_those_of_the_catalog():
    wanted = {files.directory_of(sample.name, version) for sample in SAMPLES.values() for version in sample.releases}
    assert set(files.SAMPLES.glob("*/*")) == wanted, ADVICE


def test_every_sample_is_opened_by_a_test():
    tests = "".join(file.read_text() for file in Path(__file__).parent.glob("test_*.py"))
    assert set(re.findall(r'^@opens\("([a-z-]+)"\)', tests, re.MULTILINE)) == set(SAMPLES)


@pytest.mark.slow
@pytest.mark.parametrize("version", RELEASES)
def test_no_sample_names_the_clone_or_the_home_directory_of_its_author(version):
    samples = [sample.name for sample in SAMPLES.values() if version in sample.releases]
    for sample in samples:
        for name, content in files.contents(sample, version).items():
            assert not re.search(rb"/build/releases/|/\.venv/|/home/\w+/", content), f"{sample}/{version}/{name}"

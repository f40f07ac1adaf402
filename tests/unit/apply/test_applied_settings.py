"""Which settings a server starts with: its --config, those that were applied, or a trial."""

import pytest

from moorings_core.clusters.restarts.applied_settings import FILE, AppliedSettings
from moorings_core.clusters.restarts.server import ServerRestarts
from moorings_core.clusters.restarts.settings import OF_SERVERS
from moorings_core.kubernetes.api.identity_lease import IdentityLease
from moorings_core.ports.errors import MooringsError
from moorings_core.swaps.choice import config_of

OLD = "server: {audit: {keep: 1}}"
NEW = "server: {audit: {keep: 2}}"


@pytest.fixture
def file(tmp_path):
    (tmp_path / "cluster.yaml").write_text(OLD)
    return tmp_path / "cluster.yaml"


def start(file):
    return AppliedSettings(file, file.parent)


def keep(settings):
    return config_of(settings.text).server.audit.keep


@pytest.mark.parametrize("own", [OLD, NEW])
def test_a_server_that_dies_in_its_trial_starts_with_what_has_worked(file, own):
    running = start(file)
    file.write_text(own)
    running.propose(NEW, OF_SERVERS)
    assert keep(start(file)) == 2
    again = start(file)
    assert (keep(again), again.is_trial) == (1, False)
    assert "exited before" in again.error


def test_applied_settings_hold_until_the_same_section_is_edited(file):
    start(file).propose(NEW, OF_SERVERS)
    start(file).confirm()
    for own, expected in ((OLD, 2), ("server: {audit: {keep: 1}, run: [api]}", 2), ("server: {audit: {keep: 3}}", 3), (OLD, 1)):
        file.write_text(own)
        assert keep(start(file)) == expected


def test_a_server_without_a_file_does_not_become_a_lab(tmp_path):
    AppliedSettings(None, tmp_path).propose(NEW, OF_SERVERS)
    assert config_of(AppliedSettings(None, tmp_path).text) == config_of(NEW)


@pytest.mark.parametrize("edit", ["server: [", "server: {port: 1}", "server: {store: {backend: memory}}"])
def test_no_restart_after_an_edit_that_a_fallback_would_not_undo(file, edit):
    running = start(file)
    file.write_text(edit)
    with pytest.raises(MooringsError, match=file.name):
        running.propose(NEW, OF_SERVERS)
    assert not (file.parent / FILE).exists()


def test_no_restart_while_a_file_of_the_present_settings_is_missing(file):
    config = config_of(f"server: {{audit: {{policy: {file.parent / 'deleted.yaml'}}}}}")
    restarts = ServerRestarts(None, IdentityLease(None, "one", "192.0.2.1"), config, start(file))
    assert [problem.path for problem in restarts.unusable(config, ["server.podSecurity.warn"])] == ["server.audit.policy"]

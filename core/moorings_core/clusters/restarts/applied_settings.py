"""The settings that `moorings apply` has given a server, kept in its data directory.

A server needs them before it can open its store. Its --config is not rewritten: that may be read-only, shared, or a tool's to manage.
An applied section holds until the same section changes in --config. New settings are a trial that is used up by the next start, and they
are kept only once the server runs with them. So after any failure or kill it starts with the settings that have worked.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path

import yaml

from moorings_core.base import atomic_files
from moorings_core.base.log import get_logger
from moorings_core.config import load_text, read_stored
from moorings_core.kubernetes.store import active_store
from moorings_core.ports.errors import MooringsError
from moorings_core.swaps.choice import config_of

from .settings import OF_SERVERS, RANGE_FIELDS, Settings, differing, settings_of, with_settings

log = get_logger(__name__)
FILE = "applied-settings.yaml"
UNCHECKED = ("metadata", "server.port", *RANGE_FIELDS)
"""What else a server reads from --config as it starts; a failed trial would not undo it"""


class BadSettings(MooringsError):
    """A server can't start with its files; the message names the one to correct."""

    exit_code = 2


@dataclass(frozen=True, slots=True)
class Record:
    """own: the sections of --config at the time of `applied`. error: why the last trial has failed."""

    own: Settings = field(default_factory=dict)
    applied: Settings = field(default_factory=dict)
    trial: Settings = field(default_factory=dict)
    error: str = ""

    def beside(self, own: Settings) -> Settings:
        """Return the applied sections that still replace those of --config."""
        unedited = [name for name in self.applied if name in own and own[name] == self.own.get(name)]
        return {name: self.applied[name] for name in unedited if self.applied[name] != own[name]}


class AppliedSettings:
    """The settings of one start. `text` is the cluster file to run with. All methods block."""

    def __init__(self, config_file: Path | None, data: Path) -> None:
        """Read them, and use up a trial. Raises ConfigError, BadSettings."""
        self._config_file = config_file
        self._data = data
        self.text = read_stored(config_file) if config_file else ""
        self._record = _load(data / FILE)
        self._trial: Settings = {}
        self.error = self._record.error
        if self._record.applied or self._record.trial:
            self._begin()

    @property
    def is_trial(self) -> bool:
        """Whether the server has yet to show that it runs with these settings."""
        return bool(self._trial)

    def propose(self, stored: str, sections: Collection[str]) -> None:
        """Have the next start try these sections of the stored file. Raises MooringsError, OSError."""
        own = read_stored(self._config_file) if self._config_file else ""
        config = load_text(own, str(self._config_file))
        running = config_of(self.text)
        edits = differing(running, config, UNCHECKED)
        if not differing(config_of(stored), config, RANGE_FIELDS):  # --config has caught up with a swap of the ranges
            edits = [path for path in edits if path not in RANGE_FIELDS]
        if active_store.load(self._data, running.server.store) != active_store.load(self._data, config.server.store):
            edits.append("server.store")
        if edits:
            raise BadSettings(f"{self._config_file} differs from the running server in {edits[0]}: undo that, or restart it yourself")
        self._save(Record(settings_of(own, OF_SERVERS), settings_of(self.text, OF_SERVERS), settings_of(stored, sections)))

    def confirm(self) -> None:
        """Keep the settings of the trial. Raises OSError."""
        self._save(Record(self._record.own, {**self._record.applied, **self._trial}))
        self._trial = {}

    def reject(self, reason: str) -> None:
        """Tell the next start why the trial has failed."""
        log.error("the new settings do not work, starting again with the previous ones", error=reason)
        self._try_to_save(replace(self._record, error=reason))

    def _begin(self) -> None:
        load_text(self.text, str(self._config_file))
        record = self._record
        own = settings_of(self.text, OF_SERVERS)
        applied = record.beside(own)
        ended = "the server exited before it had started with the new settings"
        if self._try_to_save(Record(own, applied, error=ended if record.trial else "")):
            self._trial = record.trial
        if applied:
            log.info("applied settings replace those of --config", sections=",".join(applied), file=str(self._data / FILE))
        self.text = with_settings(self.text, {**applied, **self._trial})

    def _try_to_save(self, record: Record) -> bool:
        try:
            self._save(record)
        except OSError as error:  # a server has to start on a full disk, too
            log.warning("recording the applied settings failed", error=str(error))
            self.error = str(error)
            return False
        return True

    def _save(self, record: Record) -> None:
        if record != self._record:
            atomic_files.write(self._data / FILE, yaml.safe_dump(asdict(record)).encode())
            self._record = record


def in_force(text: str, data: Path) -> str:
    """Return a server's --config with the settings that were applied to it. Raises BadSettings."""
    return with_settings(text, _load(data / FILE).beside(settings_of(text, OF_SERVERS)))


def _load(file: Path) -> Record:
    try:
        tree = yaml.safe_load(file.read_bytes())
        return Record(dict(tree["own"]), dict(tree["applied"]), dict(tree["trial"]), str(tree["error"]))
    except FileNotFoundError:
        return Record()
    except (yaml.YAMLError, ValueError, KeyError, TypeError):
        raise BadSettings(f"{file} is damaged: delete it to start with --config alone, then run `moorings apply` again") from None

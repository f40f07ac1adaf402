"""How a user's machine or a server opens a repository with its own credentials of the cloud, instead of keys."""

import threading
import weakref
from dataclasses import replace
from pathlib import Path

from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.clusters.store_backups.scheduled_backup import target_of
from moorings_core.ports.backup import ObjectStore
from moorings_core.ports.cluster import BackupsConfig, ClusterConfig
from moorings_core.volumes.copier.backups.job import Repository

from .relay import Relay
from .repository import ClusterRepository

LOOPBACK = "127.0.0.1"


def object_store(config: ClusterConfig, url: str) -> ObjectStore:
    """Return a place in a bucket, with this machine's credentials. Raises MooringsError."""
    target = target_of(BackupsConfig(url), config)
    if not isinstance(target, ObjectStore):
        raise Refused(f"the backend of {url} can't hold a repository")
    return target


def cluster_repository(config: ClusterConfig, settings: Repository, program: str, directory: Path) -> ClusterRepository:
    """Return a repository, with a relay of its own if it has no keys. Raises MooringsError, OSError."""
    if not settings.is_relayed:
        return ClusterRepository(settings, program, directory)
    relay = Relay(object_store(config, settings.url), LOOPBACK, 0)
    threading.Thread(target=relay.serve_forever, daemon=True).start()
    address = f"http://{LOOPBACK}:{relay.server_address[1]}"
    repository = ClusterRepository(replace(settings, endpoint=address, secret_key=relay.token, authority=""), program, directory)
    weakref.finalize(repository, relay.close)
    return repository

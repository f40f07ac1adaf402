"""Reads the section server.clusterBackups."""

import re
from typing import Any

from moorings_core.base.values import cron
from moorings_core.ports.cluster import ClusterBackupsConfig

from .yaml_reader import Cursor, Parser, boolean, integer, list_of, record, schema_of, text, with_schema


def _repository(cursor: Cursor) -> str:
    value = text(cursor)
    if not re.fullmatch(r"/.*[^/].*|(s3|gs)://[^/@\s]+(/\S*)?", value):
        raise cursor.fail("expected an absolute directory, s3://BUCKET/PREFIX or gs://BUCKET/PREFIX, without credentials")
    return value


def _schedule(cursor: Cursor) -> str:
    value = text(cursor)
    if problem := cron.problem(value):
        raise cursor.fail(f'{problem}; for 3:00 UTC every day, write "0 3 * * *"')
    return value


def _claims(cursor: Cursor) -> str:
    value = text(cursor)
    if not re.fullmatch(r"[-a-z0-9]+(/[-.a-z0-9]+)?", value):
        raise cursor.fail("expected NAMESPACE or NAMESPACE/CLAIM")
    return value


for _parser in (_repository, _schedule, _claims):
    with_schema(_parser, schema_of(text))
_FIELDS: Parser[dict[str, Any]] = record(
    dict,
    {
        "to": ("to", _repository),
        "schedule": ("schedule", _schedule),
        "keep": ("keep", integer(1, 100_000)),
        "samplePercent": ("sample_percent", integer(0, 100)),
        "live": ("live", boolean),
        "exclude": ("exclude", list_of(_claims)),
        "endpoint": ("endpoint", text),
        "passwordFile": ("password_file", text),
        "serverIdentity": ("server_identity", boolean),
    },
)


def cluster_backups(cursor: Cursor) -> ClusterBackupsConfig:
    """Parse the section."""
    values = _FIELDS(cursor)
    config = ClusterBackupsConfig(**values)
    if config.server_identity:
        if config.endpoint or config.to.startswith("/"):
            raise cursor.fail("serverIdentity is for a bucket of GCE or AWS: remove it, or `endpoint` and a directory in `to`")
    elif values and not config.to:
        raise cursor.fail("expected a field `to`, or `serverIdentity: true` for the cluster's own bucket on GCE or AWS")
    elif config.to.startswith("gs://"):
        raise cursor.fail("gs:// needs `serverIdentity: true`; with HMAC keys, use s3:// and the endpoint https://storage.googleapis.com")
    return config


with_schema(cluster_backups, schema_of(_FIELDS))

"""A prefix of an S3 bucket as the target of scheduled backups.

Source: Amazon S3 API Reference. PutObject stores a whole object of up to 5 GB or none, and it can be read at once; ListObjectsV2 gives
1,000 keys a page, and no Contents where there are none; DeleteObject succeeds for a key that does not exist; GetObject gives
416 for a range that begins after the object's end.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from typing import Any

from botocore.exceptions import BotoCoreError, ClientError, NoCredentialsError

from moorings_cloud import bucket_names
from moorings_cloud.engine.errors import CloudError, Throttled
from moorings_cloud.engine.rate_limit import RateLimiter
from moorings_core.ports.backup import byte_range
from moorings_core.ports.cluster import BackupsConfig
from moorings_core.ports.errors import MooringsError

from .client import RATES, Item, logged_call, make_client

TRANSIENT = (500, 502, 503, 504)
"""The statuses that botocore's standard mode retries"""


class S3Error(MooringsError):
    """A call of S3 failed. status: of its answer, or 0."""

    def __init__(self, message: str, status: int = 0) -> None:
        super().__init__(message)
        self.status = status


class S3Target:
    """A `ports.backup.ObjectStore`. Credentials and region come from where boto3 looks for them."""

    def __init__(self, config: BackupsConfig, region: str = "") -> None:
        self._bucket, _, prefix = config.to.partition("://")[2].partition("/")
        self._prefix = f"{prefix.rstrip('/')}/" if prefix else ""
        self._connect = partial(make_client, "s3", config.region or region, config.endpoint, config.ca_file)
        self._limiter = RateLimiter(*RATES["s3 write"])
        self._client = self._connect()

    def names(self) -> list[str]:
        """Return the names of the objects directly below the prefix."""
        return list(self._list(Prefix=self._prefix, Delimiter="/"))

    def sizes(self, prefix: str) -> dict[str, int]:
        """Return the sizes of the objects whose names begin with a prefix."""
        with _as_file_errors():
            return self._list(Prefix=self._prefix + prefix)

    def _list(self, **selection: str) -> dict[str, int]:
        with self._calling() as call:
            read_page = partial(call, "list_objects_v2", **selection)
            pages = [read_page()]
            while pages[-1].get("IsTruncated"):
                pages.append(read_page(ContinuationToken=pages[-1]["NextContinuationToken"]))
        return {each["Key"].removeprefix(self._prefix): each["Size"] for page in pages for each in page.get("Contents", ())}

    def put(self, name: str, content: bytes) -> None:
        """Store an object."""
        with self._calling() as call:
            call("put_object", Key=self._prefix + name, Body=content)

    def get(self, name: str) -> bytes:
        """Read an object."""
        with self._calling() as call:
            return bytes(call("get_object", Key=self._prefix + name)["Body"].read())

    def read(self, name: str, first: int, last: int | None) -> bytes:
        """Read a part of an object."""
        try:
            with _as_file_errors(), self._calling() as call:
                return bytes(call("get_object", Key=self._prefix + name, Range=byte_range(first, last))["Body"].read())
        except S3Error as error:
            if error.status != HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE:
                raise
        return b""

    def delete(self, name: str) -> None:
        """Delete an object."""
        with self._calling() as call:
            call("delete_object", Key=self._prefix + name)

    @contextmanager
    def _calling(self) -> Iterator[Callable[..., Item]]:
        client = self._client or self._connect()
        self._client = client

        def call(operation: str, **parameters: object) -> Item:
            attempt = partial(logged_call, client, "s3", operation, {"Bucket": self._bucket, **parameters})
            return self._limiter.call(attempt, _as_transient, repeat=True)

        try:
            yield call
        except (BotoCoreError, ClientError, Throttled) as error:
            if isinstance(error, NoCredentialsError):
                self._client = None  # botocore looks for credentials only when it creates a client
            raise S3Error(str(error).replace("\n", " "), _status(error)) from None


@contextmanager
def _as_file_errors() -> Iterator[None]:
    try:
        yield
    except S3Error as error:
        if error.status == HTTPStatus.FORBIDDEN:
            raise PermissionError(str(error)) from None
        if "(NoSuchKey)" in str(error):
            raise FileNotFoundError(str(error)) from None
        raise


def _status(error: Exception) -> int:
    return int(error.response.get("ResponseMetadata", {}).get("HTTPStatusCode", 0)) if isinstance(error, ClientError) else 0


def _as_transient(error: Exception) -> CloudError | None:
    """All of these calls can be repeated without harm."""
    return Throttled(str(error)) if _status(error) in TRANSIENT else None


def create(config: BackupsConfig) -> S3Target:
    """Return the target of an address s3://BUCKET/PREFIX."""
    return S3Target(config)


def create_in_cloud(config: BackupsConfig, cloud: str, parameters: Mapping[str, Any]) -> S3Target:
    """A bucket of the provisioner is in the cluster's region, which a server's environment does not name."""
    bucket = config.to.removeprefix("s3://").partition("/")[0]
    if cloud != "aws" or config.endpoint or not bucket_names.PATTERN.fullmatch(bucket):
        return create(config)
    return S3Target(replace(config, endpoint=parameters.get("endpoint") or ""), parameters.get("region") or "")

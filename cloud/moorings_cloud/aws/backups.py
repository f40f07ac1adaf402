"""A prefix of an S3 bucket as the target of scheduled backups.

Source: Amazon S3 API Reference. PutObject stores a whole object of up to 5 GB or none, and it can be read at once; ListObjectsV2 gives
1,000 keys a page, and no Contents where there are none; DeleteObject succeeds for a key that does not exist.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Any

from botocore.exceptions import BotoCoreError, ClientError, NoCredentialsError

from moorings_cloud import bucket_names
from moorings_core.ports.cluster import BackupsConfig
from moorings_core.ports.errors import MooringsError

from .client import Item, logged_call, make_client


class S3Error(MooringsError):
    """A call of S3 failed."""


class S3Target:
    """A `ports.backup.BackupTarget`. Credentials and region come from where boto3 looks for them."""

    def __init__(self, config: BackupsConfig, region: str = "") -> None:
        self._bucket, _, prefix = config.to.partition("://")[2].partition("/")
        self._prefix = f"{prefix.rstrip('/')}/" if prefix else ""
        self._connect = partial(make_client, "s3", region, config.endpoint)
        self._client = self._connect()

    def names(self) -> list[str]:
        """Return the names of the objects directly below the prefix."""
        with self._calling() as call:
            read_page = partial(call, "list_objects_v2", Prefix=self._prefix, Delimiter="/")
            pages = [read_page()]
            while pages[-1].get("IsTruncated"):
                pages.append(read_page(ContinuationToken=pages[-1]["NextContinuationToken"]))
        return [each["Key"].removeprefix(self._prefix) for page in pages for each in page.get("Contents", ())]

    def put(self, name: str, content: bytes) -> None:
        """Store an object."""
        with self._calling() as call:
            call("put_object", Key=self._prefix + name, Body=content)

    def get(self, name: str) -> bytes:
        """Read an object."""
        with self._calling() as call:
            return bytes(call("get_object", Key=self._prefix + name)["Body"].read())

    def delete(self, name: str) -> None:
        """Delete an object."""
        with self._calling() as call:
            call("delete_object", Key=self._prefix + name)

    @contextmanager
    def _calling(self) -> Iterator[Callable[..., Item]]:
        client = self._client or self._connect()
        self._client = client
        try:
            yield lambda operation, **parameters: logged_call(client, "s3", operation, {"Bucket": self._bucket, **parameters})
        except (BotoCoreError, ClientError) as error:
            if isinstance(error, NoCredentialsError):
                self._client = None  # botocore looks for credentials only when it creates a client
            raise S3Error(str(error).replace("\n", " ")) from None


def create(config: BackupsConfig) -> S3Target:
    """Return the target of an address s3://BUCKET/PREFIX."""
    return S3Target(config)


def create_in_cloud(config: BackupsConfig, cloud: str, parameters: Mapping[str, Any]) -> S3Target:
    """A bucket of the provisioner is in the cluster's region, which a server's environment does not name."""
    if cloud != "aws" or config.endpoint or not bucket_names.PATTERN.fullmatch(config.to.removeprefix("s3://")):
        return create(config)
    return S3Target(replace(config, endpoint=parameters.get("endpoint") or ""), parameters.get("region") or "")

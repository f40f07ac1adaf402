"""Calls of AWS by boto3: limited in their rate, repeated where that can't do harm, with the errors of the engine.

Every attempt passes the rate limits: botocore's own repetitions are off, since they would not.
"""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, cast

import boto3
import botocore.session
from botocore import exceptions
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError, NoCredentialsError, NoRegionError, ParamValidationError, PartialCredentialsError
from botocore.parsers import ResponseParserError

from moorings_cloud.engine.errors import AccessDenied, CloudError, InvalidConfiguration, OutcomeUnknown
from moorings_cloud.engine.metadata_service import spare_foreign_metadata_services
from moorings_cloud.engine.rate_limit import RateLimiter
from moorings_core.base import call_log, extras

from .errors import first_line, translate

Item = Mapping[str, Any]
CONNECTIONS = 50
"""As many threads may call at once, as when many disks are attached"""
METADATA_ATTEMPTS = 3
"""By default botocore asks for an instance's role only once, for a second. Source: its configprovider.py"""
RATES = {
    "ec2 read": (20, 100), "ec2 write": (5, 50), "elbv2 read": (10, 40), "elbv2 write": (10, 40), "elbv2 targets": (4, 20),
    "iam read": (5, 20), "iam write": (5, 20), "ec2-instance-connect write": (5, 20), "s3 read": (50, 100), "s3 write": (50, 100),
    "service-quotas read": (5, 10), "freetier read": (5, 10),
}  # fmt: skip
"""Calls a second, and at once. Sources: "Request throttling" for the APIs of EC2 and ELB; defaults of aws-load-balancer-controller"""
TOKENS = {"ec2": ("NextToken", "NextToken"), "elbv2": ("NextMarker", "Marker"), "s3": ("ContinuationToken", "ContinuationToken")}
"""Where an answer has the token of the next page, and where a request takes it"""

SESSION_ERRORS = (exceptions.SSOError, exceptions.TokenRetrievalError, exceptions.LoginError, exceptions.CredentialRetrievalError)
"""Raised before a request is sent, so nothing has happened"""
STILL_EXPIRED = "the refreshed credentials are still expired"
"""botocore has no class for this error. Source: its credentials.py"""

READS = ("describe", "get", "list")
HARMLESS = (
    *READS, "create_volume", "copy_volumes", "delete_volume", "detach_volume", "delete_snapshot", "create_tags", "delete_tags",
    "run_instances", "start_instances", "terminate_instances", "cancel_spot_instance_requests", "put_role_policy",
    "stop_instances", "modify_instance_attribute", "send_ssh_public_key", "create_bucket", "put_bucket_policy", "delete_bucket",
    "delete_object",
)  # fmt: skip
"""What is called again where an answer was lost. Volumes and instances are made with a client token, by which EC2 knows the repetition"""


class Api:
    """AWS in one region. Thread-safe. endpoint: for private endpoints and doubles, "" for AWS' own."""

    def __init__(
        self,
        region: str,
        endpoint: str = "",
        *,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self.region, self._endpoint = region, endpoint
        self._new_limiter = partial(RateLimiter, clock=clock, sleep=sleep)
        self._limiters: dict[str, RateLimiter] = {}
        self._clients: dict[str, Any] = {}
        self._lock = threading.Lock()

    @property
    def resolved_region(self) -> str:
        """The region, also where it comes from the environment or the profile. Raises InvalidConfiguration."""
        return self.region or str(self._client("ec2").meta.region_name)

    def call(self, service: str, operation: str, **parameters: Any) -> Item:
        """Return the answer of an operation, by its name in boto3 such as "describe_subnets". Raises CloudError."""
        return self._limiter(service, operation).call(
            partial(self._attempt, service, operation, parameters),
            partial(_error, operation),
            repeat=operation.startswith(HARMLESS),
            deletes=operation.startswith(("delete", "deregister", "detach", "revoke")),
        )

    def page(self, service: str, operation: str, key: str, token: str = "", **parameters: Any) -> tuple[Sequence[Any], str]:
        """Return what an answer has under `key`, and the token of the next page or "". Raises CloudError."""
        given, asked = TOKENS[service]
        answer = self.call(service, operation, **parameters, **({asked: token} if token else {}))
        return answer.get(key) or (), answer.get(given) or ""

    def items(self, service: str, operation: str, key: str, **parameters: Any) -> Iterator[Any]:
        """Yield what the answers have under `key`, from all pages. Raises CloudError."""
        token = ""
        while True:
            found, following = self.page(service, operation, key, token, **parameters)
            yield from found
            if following in ("", token):
                return
            token = following

    def _attempt(self, service: str, operation: str, parameters: Item) -> Item:
        try:
            return logged_call(self._client(service), service, operation, parameters)
        except NoCredentialsError:
            with self._lock:
                self._clients.clear()  # botocore looks for credentials only when it creates a client
            raise

    def _limiter(self, service: str, operation: str) -> RateLimiter:
        """Return the token bucket of an operation: EC2 has one for each, by "Request throttling for the Amazon EC2 API"."""
        kind = _class(service, operation)
        name = operation if service == "ec2" else kind
        with self._lock:
            if name not in self._limiters:
                self._limiters[name] = self._new_limiter(*RATES[kind])
            return self._limiters[name]

    def _client(self, service: str) -> Any:
        """Return a client; making one is not thread-safe, using it is."""
        with self._lock:
            if service not in self._clients:
                self._clients[service] = make_client(service, self.region, self._endpoint)
            return self._clients[service]


def logged_call(client: Any, service: str, operation: str, parameters: Item) -> Item:
    """Make one attempt with boto3's client, for the call log to see. Raises botocore's errors."""
    return cast("Item", call_log.logged(f"{service}.{operation}", partial(getattr(client, operation), **parameters), _response))


def make_client(service: str, region: str, endpoint: str, ca_file: str = "") -> Any:
    """Return boto3's client of a service. ca_file: the authorities to trust, in place of the usual ones. Raises InvalidConfiguration."""
    spare_foreign_metadata_services()
    config = Config(
        connect_timeout=10,
        read_timeout=60,
        max_pool_connections=CONNECTIONS,
        retries={"total_max_attempts": 1},
        user_agent_extra="moorings",
    )
    if service == "s3" and endpoint:  # many S3-compatible servers reject the checksums that boto3 adds by default
        config = config.merge(Config(request_checksum_calculation="when_required", response_checksum_validation="when_required"))
    region = region or os.environ.get("AWS_REGION", "")  # as AWS' command line does; boto3 reads only AWS_DEFAULT_REGION
    try:
        return _session().client(service, region_name=region or None, endpoint_url=endpoint or None, verify=ca_file or None, config=config)
    except NoRegionError:
        raise InvalidConfiguration("no region: write cloud.parameters.region, or set AWS_REGION") from None
    except SESSION_ERRORS as error:
        raise _session_ended(error) from None
    except exceptions.MissingDependencyException:
        raise InvalidConfiguration(f"these credentials need AWS' common runtime: {extras.install_command('aws')}") from None
    except (BotoCoreError, ValueError) as error:
        raise InvalidConfiguration(f"no client for AWS: {error}") from None


def _session() -> boto3.session.Session:
    session = botocore.session.get_session()
    configured = session.get_config_variable("metadata_service_num_attempts")
    session.set_config_variable("metadata_service_num_attempts", max(configured, METADATA_ATTEMPTS))
    return boto3.session.Session(botocore_session=session)


def matching(wanted: Mapping[str, Sequence[str]]) -> list[Item]:
    """Return filters as EC2 takes them."""
    return [{"Name": name, "Values": list(values)} for name, values in wanted.items()]


def _class(service: str, operation: str) -> str:
    if operation.startswith(READS):
        return f"{service} read"
    return f"{service} targets" if operation in ("register_targets", "deregister_targets") else f"{service} write"


def _response(outcome: Item | Exception) -> call_log.Response:
    if isinstance(outcome, ClientError):
        status = (outcome.response.get("ResponseMetadata") or {}).get("HTTPStatusCode")
        code = (outcome.response.get("Error") or {}).get("Code")
        return call_log.Response(int(status or 500), str(code or "Unknown"))
    if isinstance(outcome, Exception):
        return call_log.Response(call_log.NO_RESPONSE, type(outcome).__name__)
    return call_log.Response()


def _error(operation: str, error: Exception) -> CloudError | None:
    if isinstance(error, ClientError):
        response = _response(error)
        message = (error.response.get("Error") or {}).get("Message")
        return translate(response.code, str(message or ""), response.status)
    if isinstance(error, (NoCredentialsError, PartialCredentialsError)):
        return AccessDenied(f"{error}: see docs/guides/aws.md for where credentials are looked for")
    if isinstance(error, SESSION_ERRORS) or (isinstance(error, RuntimeError) and STILL_EXPIRED in str(error)):
        return _session_ended(error)
    if isinstance(error, ParamValidationError):
        return InvalidConfiguration(f"{operation}: {error}")
    if not isinstance(error, (BotoCoreError, ResponseParserError)):
        return None
    return OutcomeUnknown(f"{operation}: {type(error).__name__}: {first_line(str(error))}")


def _session_ended(error: Exception) -> AccessDenied:
    return AccessDenied(f"{first_line(str(error))}: log in again, as with `aws login` or `aws sso login`, then repeat this command")

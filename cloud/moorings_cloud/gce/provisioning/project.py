"""The project as its creator uses it: more APIs than Compute Engine's, which may not be enabled yet.

Sources: the discovery document serviceusage.v1; "Quota project overview" in Google Cloud's docs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, TypeVar

from moorings_cloud.engine.errors import AccessDenied, CloudError, ResourceInUse
from moorings_cloud.gce.api import Api, load_credentials
from moorings_cloud.gce.api_errors import ApiDisabled
from moorings_cloud.gce.paths import Json, last
from moorings_core.base.backoff import Backoff
from moorings_core.base.polling import until

T = TypeVar("T")
COMPUTE = "compute"
IAM = "iam"
RESOURCE_MANAGER = "cloudresourcemanager"
SCOPES = ("https://www.googleapis.com/auth/cloud-platform",)
PROPAGATION_SECONDS = 300.0
"""How long a newly enabled API or a new service account may stay unknown. Google says "a few minutes" of both"""
POLL = Backoff(0.1, 5.0)


def poll(read: Callable[[], T | None], seconds: float, what: str) -> T:
    """Read until there is something, and return it. Raises CloudError when the time is over."""
    return until(read, seconds, POLL, lambda: CloudError(f"waited {seconds:.0f} s until {what}: run the command again"))


@contextmanager
def unless_busy() -> Iterator[None]:
    """End the block early if a resource has an operation under way. A resource in use elsewhere is an error that waiting won't fix."""
    try:
        yield
    except ResourceInUse as error:
        if "is not ready" not in str(error):
            raise


class ProjectApi(Api):
    """Calls count against the cluster's project, not the one that gcloud has noted in the user's credentials, whose APIs may be off."""

    def _load_credentials(self) -> Any:
        return load_credentials(self._settings, SCOPES, quota_project=self.project)

    def _repeated(self, service: str, operation: str, call: Callable[[Any], Json], *, deletes: bool = False) -> Json:
        """Only enabled APIs are called, so one that says otherwise was enabled a moment ago."""
        repeated = super()._repeated

        def attempt() -> Json | None:
            try:
                return repeated(service, operation, call, deletes=deletes)
            except ApiDisabled as error:
                if "serviceusage" in str(error):
                    raise AccessDenied(f"{error} {self.enable_command(['serviceusage'])}") from error
                return None

        return poll(attempt, PROPAGATION_SECONDS, f"the APIs that are enabled in {self.project} answer")

    def enable_command(self, apis: Sequence[str]) -> str:
        """Return advice on how to enable APIs by hand."""
        return f"Run: gcloud services enable {' '.join(f'{api}.googleapis.com' for api in apis)} --project {self.project}"

    def disabled(self, apis: Sequence[str]) -> list[str]:
        """Return those of these APIs that are not enabled."""
        return [api for api in apis if self.rest("serviceusage", "GET", self._service_path(api))["state"] != "ENABLED"]

    def enable(self, apis: Sequence[str]) -> None:
        """Enable APIs, and return when Google has done so. Raises CloudError with the command that does it."""
        try:
            for operation in [self.rest("serviceusage", "POST", f"{self._service_path(api)}:enable", body={}) for api in apis]:
                self._finish_enabling(operation)
        except CloudError as error:
            raise CloudError(
                f"APIs could not be enabled: {error}. The project needs a billing account. {self.enable_command(apis)}"
            ) from error

    def _finish_enabling(self, operation: Json) -> None:
        def ended() -> Json | None:
            latest = operation if operation.get("done") else self.rest("serviceusage", "GET", f"operations/{last(operation['name'])}")
            return latest if latest.get("done") else None

        if error := poll(ended, PROPAGATION_SECONDS, "the API is enabled").get("error"):
            raise CloudError(str(error.get("message")))

    def _service_path(self, api: str) -> str:
        return f"projects/{self.project}/services/{api}.googleapis.com"

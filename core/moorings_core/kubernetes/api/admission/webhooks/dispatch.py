"""Dispatcher of admission webhooks: mutating ones in order, validating ones concurrently; failures by each one's failurePolicy.

Source: apiserver pkg/admission/plugin/webhook/{mutating,validating}/dispatcher.go.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import TYPE_CHECKING

import orjson

from moorings_core.base.log import get_logger
from moorings_core.base.scheme.kinds import Scheme
from moorings_core.kubernetes.api.admission.attributes import Attributes, Operation
from moorings_core.kubernetes.api.admission.decode_result import TypeMismatch, decode_result
from moorings_core.kubernetes.api.admission.matching import Convert, Match, namespace_fits, object_fits, renamed
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.collectors import LabelledHistogram
from moorings_core.kubernetes.api.offload import await_on_loop
from moorings_core.kubernetes.api.patch import PatchDoesNotFit, PatchError, json_patch
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.ports.errors import ApiError, BadRequest
from moorings_core.ports.objects import Object, Resource

from .configuration import Webhook, WebhookConfiguration
from .https_transport import WebhookClient
from .review import Answer, CallFailed, build_review, parse_review, refusal

if TYPE_CHECKING:
    from moorings_core.base.cel.library.authorization import Ask

log = get_logger(__name__)
CALL_SECONDS = (0.005, 0.025, 0.1, 0.5, 1.0, 2.5, 10, 25)
WITHOUT_SIDE_EFFECTS = ("None", "NoneOnDryRun")
MUTATION = "mutation.webhook.admission.k8s.io/"
PATCH = "patch.webhook.admission.k8s.io/"
FAILED_OPEN = "failed-open."
VALIDATION = "validating.webhook.admission.k8s.io/"


class Webhooks:
    """Webhooks of both kinds. converter: converts objects to other versions; asker: makes the CEL authorizer."""

    def __init__(self, cache: WatchCache, scheme: Scheme, caller: WebhookClient) -> None:
        self._cache, self._scheme, self.caller = cache, scheme, caller
        self._mutating, self._validating = (
            WebhookConfiguration(cache, scheme, "mutating"),
            WebhookConfiguration(cache, scheme, "validating"),
        )
        name, labels = "apiserver_admission_webhook_admission_duration_seconds", ("name", "type", "operation", "rejected")
        self.calls = LabelledHistogram(name, "Webhook call duration", labels, CALL_SECONDS)
        self.convert: Convert = renamed
        self.asker: Callable[[Attributes], Ask | None] = lambda a: None

    def concerns(self, operation: Operation, resource: Resource, subresource: str, namespace: str) -> bool:
        """Whether the rules of a webhook match such a write."""
        if not (self._mutating or self._validating):
            return False
        kind = (resource.group, resource.version, resource.kind)
        return bool(
            self._mutating.matching(operation, resource, subresource, kind)
            or self._validating.matching(operation, resource, subresource, kind)
        )

    async def mutate(self, a: Attributes, plugins: Callable[[], None]) -> None:
        """Call mutating webhooks; after a change `plugins` run again, and then the webhooks with reinvocationPolicy IfNeeded."""
        again: set[tuple[str, str, int]] = set()
        before = a.object
        changed_after = await self._round(a, 0, again, None)
        if a.object == before:
            return
        known = a.object
        plugins()
        asked = again if a.object != known else changed_after
        if asked:
            await self._round(a, 1, set(), asked)

    async def _round(
        self, a: Attributes, number: int, asked: set[tuple[str, str, int]], only: set[tuple[str, str, int]] | None
    ) -> set[tuple[str, str, int]]:
        """Call each webhook once; return those to reinvoke, as a later one has changed the object."""
        missed: set[tuple[str, str, int]] = set()
        for index, (hook, match) in enumerate(self._mutating.matching(a.operation, a.resource, a.subresource, a.group_version_kind)):
            if (only is not None and hook.identity not in only) or not self._looks(hook, match, a):
                continue
            before = a.object
            await self._mutation(hook, match, a, number, index)
            if a.object != before:
                missed |= asked
            if hook.reinvoked:
                asked.add(hook.identity)
        return missed

    async def _mutation(self, hook: Webhook, match: Match, a: Attributes, number: int, index: int) -> None:
        place, changed = f"round_{number}_index_{index}", False
        try:
            answer = await self._ask(hook, match, a, mutating=True)
            if answer.patch:
                changed = self._patch(hook, match, a, answer, place)
        except CallFailed as error:
            _failed(hook, a, error, f"{FAILED_OPEN}{MUTATION}{place}")
        finally:
            said = {"configuration": hook.configuration, "webhook": hook.name, "mutated": changed}
            a.context.annotate(f"{MUTATION}{place}", orjson.dumps(said).decode())

    def _patch(self, hook: Webhook, match: Match, a: Attributes, answer: Answer, place: str) -> bool:
        """Apply a webhook's patch; return whether it changed anything."""
        if a.object is None:
            text = f'admission webhook "{hook.name}" attempted to modify the object, which is not supported for this operation'
            raise internal(text)
        seen = self._as(a.object, match, a)
        try:
            patched = json_patch(seen, list(answer.patch))
        except (PatchError, PatchDoesNotFit) as error:
            raise internal(str(error)) from error
        if not isinstance(patched, dict) or not isinstance(patched.get("metadata", {}), dict):
            raise internal("the result of the patch is not an object")
        said = {"configuration": hook.configuration, "webhook": hook.name, "patch": answer.patch, "patchType": "JSONPatch"}
        a.context.annotate(f"{PATCH}{place}", orjson.dumps(said).decode())
        changed = patched != seen
        new = patched if match.kind == a.group_version_kind else self.convert(patched, a.group_version_kind)
        try:
            a.object = decode_result(self._scheme, a, new)
        except TypeMismatch as error:
            raise internal(str(error)) from error
        return changed

    async def validate(self, a: Attributes) -> None:
        """Call all validating webhooks concurrently. Raises the error of the first that refuses."""
        found = [
            (index, hook, match)
            for index, (hook, match) in enumerate(self._validating.matching(a.operation, a.resource, a.subresource, a.group_version_kind))
            if self._looks(hook, match, a)
        ]
        if not found:
            return
        asked = (self._validation(hook, match, a, index) for index, hook, match in found)
        answers = await await_on_loop(lambda: asyncio.gather(*asked, return_exceptions=True))
        for answer in answers:
            if answer is not None:
                raise answer

    async def _validation(self, hook: Webhook, match: Match, a: Attributes, index: int) -> None:
        try:
            await self._ask(hook, match, a, mutating=False)
        except CallFailed as error:
            _failed(hook, a, error, f"{FAILED_OPEN}{VALIDATION}round_0_index_{index}")

    def _looks(self, hook: Webhook, match: Match, a: Attributes) -> bool:
        """Whether the selectors and conditions of a webhook match a write. Raises NotFound, Forbidden."""
        if not namespace_fits(hook.namespaces, a, self._cache) or not object_fits(hook.objects, a):
            return False
        if not hook.conditions:
            return True
        from moorings_core.kubernetes.api.admission.match_conditions import (  # see WebhookConfiguration
            ConditionFailed,
            conditions_hold,
            variables_of,
        )

        values = variables_of(a, match, self._as(a.object, match, a), self._as(a.old, match, a))
        try:
            return conditions_hold(hook.conditions, values, self.asker(a), fail_closed=hook.fails_closed)
        except ConditionFailed as error:
            raise status_errors.forbidden(a.resource, a.key.name, str(error)) from error

    async def _ask(self, hook: Webhook, match: Match, a: Attributes, *, mutating: bool) -> Answer:
        """Return the response of a webhook that allows the write. Raises CallFailed, and the error of one that denies it."""
        if a.context.options.dry_run and hook.side_effects not in WITHOUT_SIDE_EFFECTS:
            raise BadRequest(f'admission webhook "{hook.name}" does not support dry run')
        uid, review = build_review(a, match, self._as(a.object, match, a), self._as(a.old, match, a), hook.versions)
        start, rejects = time.perf_counter(), hook.fails_closed
        try:
            body = await await_on_loop(lambda: self.caller.call(hook.client, review, hook.timeout))
            answer = parse_review(body, uid, review["apiVersion"], mutating=mutating)
            rejects = not answer.allowed
        finally:
            labels = (hook.name, "admit" if mutating else "validating", a.operation, str(rejects).lower())
            self.calls.observe(labels, time.perf_counter() - start)
        for key, value in answer.annotations.items():
            a.context.annotate(f"{hook.name}/{key}", str(value))
        a.context.warnings.extend(answer.warnings)
        if not answer.allowed:
            raise refusal(hook.name, answer.result)
        return answer

    def _as(self, obj: Object | None, match: Match, a: Attributes) -> Object | None:
        if obj is None:
            return None
        if match.kind != a.group_version_kind:
            return self.convert(obj, match.kind)
        return obj if "kind" in obj and "apiVersion" in obj else renamed(obj, match.kind)


def _failed(hook: Webhook, a: Attributes, error: CallFailed, key: str) -> None:
    """Ignore a failure, or raise it, as the webhook's failurePolicy says."""
    text = f'failed calling webhook "{hook.name}": {error}'
    log.warning("webhook failed", webhook=hook.name, configuration=hook.configuration, error=str(error), closed=hook.fails_closed)
    if hook.fails_closed:
        raise internal(text) from error
    a.context.annotate(key, hook.name)


def internal(text: str) -> ApiError:
    """Return an InternalError."""
    return ApiError(f"Internal error occurred: {text}", details={"causes": [{"message": text}]})

"""Type checking of ValidatingAdmissionPolicies: writes warnings about their CEL expressions into status.typeChecking.

Compiling against the schema of a kind takes tens of milliseconds, so it is done in a thread and not in a reconcile.
Source: upstream's validatingadmissionpolicystatus controller and apiserver policy/validating/typechecking.go.
"""

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from moorings_core.base.log import get_logger
from moorings_core.base.scheme.custom_kinds import kinds_of
from moorings_core.base.scheme.field_errors import FieldError
from moorings_core.base.scheme.kinds import Kind, Scheme
from moorings_core.base.scheme.schema import Schema
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS, VALIDATING_ADMISSION_POLICIES
from moorings_core.kubernetes.apis.admissionregistration.cel_expressions import Scope, type_of
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, condition_status, name_of, resource_version_of, status_of

log = get_logger(__name__)
MAX_KINDS = 10
MAX_DEPTH = 12
_SCALARS = {name: {"type": name} for name in ("string", "integer", "number", "boolean")}


class PolicyStatus:
    """Checks each version of each policy once, and again when a custom resource that it matches is added or changed."""

    def __init__(self, client: Client, scheme: Scheme) -> None:
        """scheme: the built-in kinds; custom ones are added to it."""
        self._client, self._scheme = client, scheme
        self._policies = Informer(client, VALIDATING_ADMISSION_POLICIES)
        self._definitions = Informer(client, CUSTOM_RESOURCE_DEFINITIONS)
        self._changed: asyncio.Queue[Object] = asyncio.Queue()
        self._custom: dict[str, tuple[str, list[Kind]]] = {}
        """The version of each definition that the scheme follows, and the kinds that it makes"""

    async def run(self) -> None:
        """Work until cancelled. Raises what ends the informers."""
        self._policies.on_change(self._note)
        self._definitions.on_change(self._note_definition)
        async with asyncio.TaskGroup() as tasks:
            for informer in (self._policies, self._definitions):
                tasks.create_task(informer.run(), name=f"informer {informer.resource.plural}")
            tasks.create_task(self._check_all(), name="policy status")

    def _note(self, old: Object | None, new: Object | None) -> None:
        if new is not None and _is_unseen(new):
            self._changed.put_nowait(new)

    def _note_definition(self, old: Object | None, new: Object | None) -> None:
        if new is None or not _is_served(new) or (old is not None and _is_served(old) and old["spec"] == new["spec"]):
            return
        place = (new["spec"]["group"], new["spec"]["names"]["plural"])
        for policy in self._policies.items.values():
            if any(place == (group, plural) for group, _, plural in _named(policy["spec"])) and not _is_unseen(policy):
                self._changed.put_nowait(policy)

    async def _check_all(self) -> None:
        while True:
            policy = await self._changed.get()
            metadata = policy["metadata"]
            definitions = {name.name: crd for name, crd in self._definitions.items.items() if _is_served(crd)}
            try:
                warnings = await asyncio.to_thread(self._checked, policy, definitions)
                checked: Object = {"expressionWarnings": warnings} if warnings else {}
                status = {**status_of(policy), "observedGeneration": metadata["generation"], "typeChecking": checked}
                if status != policy.get("status"):
                    await self._client.update(VALIDATING_ADMISSION_POLICIES, {**policy, "status": status}, subresource="status")
            except ApiError as error:  # its next change, or the next start, brings it back
                log.debug("policy status update failed", policy=metadata["name"], error=str(error))

    def _checked(self, policy: Object, definitions: Mapping[str, Object]) -> list[Object]:
        """Return the warnings of a policy by the custom kinds that are served now."""
        versions = {name: resource_version_of(crd) for name, crd in definitions.items()}
        if versions != {name: version for name, (version, _) in self._custom.items()}:
            known = self._custom
            self._custom = {
                name: known[name] if name in known and known[name][0] == version else (version, _made(definitions[name]))
                for name, version in versions.items()
            }
            kinds = [kind for _, found in self._custom.values() for kind in found]
            self._scheme.extend(kinds, {kind.resource.group: (kind.resource.version,) for kind in kinds})
        return check(policy, self._scheme)


def check(policy: Object, scheme: Scheme) -> list[Object]:
    """Return a warning for each expression with a type error for one of the kinds that the policy matches."""
    spec = policy["spec"]
    kinds = sorted(_kinds(spec, scheme), key=lambda k: (k.resource.group, k.resource.version, k.resource.kind))[:MAX_KINDS]
    scopes = [_scope(spec, kind) for kind in kinds]
    found: list[Object] = []
    for i, validation in enumerate(spec.get("validations") or ()):
        for field in ("expression", "messageExpression"):
            wrong = [_wrong(validation[field], *place) for place in zip(kinds, scopes, strict=True)] if validation.get(field) else []
            texts = [text for text in wrong if text]
            if texts:
                found.append({"fieldRef": f"spec.validations[{i}].{field}", "warning": "\n".join(texts)})
    return found


def openapi(kind: Kind) -> Any:
    """Return the schema of a kind as OpenAPI, without references."""
    return kind.custom.raw if kind.custom is not None else _openapi(kind.schema, 0)


def _openapi(schema: Schema | None, depth: int) -> Any:
    if schema is None or depth > MAX_DEPTH:
        return {}
    if schema.type == "object" and schema.properties:
        return {"type": "object", "properties": {name: _openapi(child, depth + 1) for name, child in schema.properties.items()}}
    if schema.type == "array":
        return {"type": "array", "items": _openapi(schema.items, depth + 1)}
    if schema.type == "map":
        return {"type": "object", "additionalProperties": _openapi(schema.values, depth + 1)}
    return _SCALARS.get(schema.type, {})


def _is_unseen(policy: Object) -> bool:
    seen = status_of(policy).get("observedGeneration", 0)
    return bool(policy["metadata"].get("generation", 0) > seen)


def _is_served(crd: Object) -> bool:
    return condition_status(crd, "Established") == "True"


def _made(crd: Object) -> list[Kind]:
    """Return what a definition makes; one that can't be understood makes nothing."""
    try:
        return kinds_of(crd)
    except (KeyError, TypeError, ValueError, StopIteration) as error:
        log.debug("invalid custom resource definition", definition=name_of(crd), error=str(error))
        return []


def _kinds(spec: Object, scheme: Scheme) -> Iterator[Kind]:
    """Yield the kinds that rules name without wildcards."""
    for place in _named(spec):
        if (kind := scheme.lookup(*place)) is not None:
            yield kind


def _named(spec: Object) -> Iterator[tuple[str, str, str]]:
    """Yield the group, version and resource of all that rules name without wildcards."""
    for rule in (spec.get("matchConstraints") or {}).get("resourceRules") or ():
        for group in _plain(rule.get("apiGroups")):
            for version in _plain(rule.get("apiVersions")):
                for plural in _plain(rule.get("resources")):
                    yield group, version, plural


def _plain(names: Sequence[str] | None) -> Sequence[str]:
    return [] if any("*" in name for name in names or ()) else [name for name in names or () if "/" not in name]


def _scope(spec: Object, kind: Kind) -> Scope:
    """Return what the expressions of a policy may use of objects of a kind."""
    holders, fields = (*(spec.get("variables") or ()), *(spec.get("validations") or ())), ("expression", "messageExpression")
    expressions = [holder[field] for holder in holders for field in fields if holder.get(field)]
    scope = Scope(params=spec.get("paramKind") is not None, objects=openapi(kind), expressions=expressions)
    for variable in spec.get("variables") or ():
        known = type_of(variable["expression"], "", scope)
        scope.add_variable(variable["name"], "dyn" if isinstance(known, FieldError) else known)
    return scope


def _wrong(expression: str, kind: Kind, scope: Scope) -> str:
    found = type_of(expression, "", scope)
    if not isinstance(found, FieldError):
        return ""
    problem = found.message[found.message.find("compilation failed") :]
    return f"{kind.resource.api_version}, Kind={kind.resource.kind}: {problem}"

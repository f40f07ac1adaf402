"""`apply` steps, which write other objects than the stage's own. Source: kwok's pkg/utils/lifecycle/apply.go."""

from __future__ import annotations

from functools import cache
from typing import NamedTuple, cast

from moorings_core.ports.client import PatchType
from moorings_core.ports.objects import Resource
from moorings_core.scheme.kinds import built_in
from moorings_core.simulated_nodes.driver import OtherWrite
from moorings_core.simulated_nodes.errors import StageError
from moorings_core.simulated_nodes.routing import CreateAs, PatchAs

from .fields import Fields
from .templates import Subject, Template


@cache
def resources() -> dict[tuple[str, str], Resource]:
    """Return the kinds that stages can select and apply, by apiVersion and kind."""
    return {(each.resource.api_version, each.resource.kind): each.resource for each in built_in().kinds() if "watch" in each.verbs}


class Applying(NamedTuple):
    """An object that is created, or patched if it exists. user: who is impersonated. path: the step's field, for errors."""

    template: Template
    type: PatchType
    subresource: str
    user: str
    path: str

    def write(self, subject: Subject) -> OtherWrite:
        """Return the write; without a namespace the object is in the subject's. Raises StageError."""
        match obj := self.template.render(subject):
            case {"apiVersion": str(version), "kind": str(kind), "metadata": dict(metadata)} if (version, kind) in resources():
                resource = resources()[version, kind]
            case _:
                raise StageError(f"{self.path}: expected an object of a built-in kind, and the template wrote {obj!r:.100}")
        if resource.namespaced:
            metadata["namespace"] = metadata.get("namespace") or subject.object["metadata"].get("namespace", "")
        namespace, name = metadata["namespace"] if resource.namespaced else "", metadata.get("name", "")
        if not isinstance(name, str) or not isinstance(namespace, str):
            raise StageError(f"{self.path}: expected a name and a namespace that are strings: write them with Quote")
        patch = PatchAs(resource, namespace, name, obj, self.type, self.subresource, self.user)
        return OtherWrite(patch) if self.subresource else OtherWrite(CreateAs(resource, obj, user=self.user), patch if name else None)


def applying(step: Fields, kind: str) -> Applying:
    """Read the field `apply`. Raises StageError."""
    fields = step.inner("apply", "template", "type", "subresource", "impersonation")
    how = cast("PatchType", fields.choice("type", "apply", "apply", "merge", "strategic"))
    return Applying(Template(fields, "template", kind), how, fields.get("subresource", ""), fields.user("impersonation"), fields.path)

"""`apply` steps, which write other objects than the stage's own. Source: kwok's pkg/utils/lifecycle/apply.go."""

from typing import NamedTuple, cast
from urllib.parse import quote

from moorings_core.kubernetes.simulated_nodes.driver import OtherWrite
from moorings_core.kubernetes.simulated_nodes.errors import StageError
from moorings_core.kubernetes.simulated_nodes.kinds import Kinds, kind_name
from moorings_core.kubernetes.simulated_nodes.routing import CreateAs, PatchAs
from moorings_core.ports.client import PatchType
from moorings_core.ports.objects import namespace_of

from .fields import Fields
from .templates import Subject, Template


class Applying(NamedTuple):
    """An object that is created, or patched if it exists. user: the impersonated user. path: the step's field, for errors."""

    template: Template
    type: PatchType
    subresource: str
    user: str
    path: str

    def write(self, subject: Subject, kinds: Kinds) -> OtherWrite:
        """Return the write; without a namespace the object is in the subject's. Raises StageError."""
        match obj := self.template.render(subject):
            case {"apiVersion": str(version), "kind": str(kind), "metadata": dict(metadata)}:
                resource = kinds.resource(kind_name(version, kind), self.path, self.subresource)
            case _:
                raise StageError(f"{self.path}: expected apiVersion, kind and metadata, and the template wrote {obj!r:.100}")
        if resource.namespaced:
            metadata["namespace"] = metadata.get("namespace") or namespace_of(subject.object)
        namespace, name = metadata["namespace"] if resource.namespaced else "", metadata.get("name", "")
        if not isinstance(name, str) or not isinstance(namespace, str):
            raise StageError(f"{self.path}: expected a name and a namespace that are strings: write them with Quote")
        if "/" in name or quote(namespace, safe="") != namespace:  # they may come from the subject, and become parts of a URL
            raise StageError(f"{self.path}: expected a valid name and namespace, got {name!r:.60} in {namespace!r:.60}")
        patch = PatchAs(resource, namespace, name, obj, self.type, self.subresource, self.user)
        return OtherWrite(patch) if self.subresource else OtherWrite(CreateAs(resource, obj, user=self.user), patch if name else None)


def applying(step: Fields, kind: str) -> Applying:
    """Read the field `apply`. Raises StageError."""
    fields = step.inner("apply", "template", "type", "subresource", "impersonation")
    how = cast("PatchType", fields.choice("type", "apply", "apply", "merge", "strategic"))
    return Applying(Template(fields, "template", kind), how, fields.get("subresource", ""), fields.user("impersonation"), fields.path)

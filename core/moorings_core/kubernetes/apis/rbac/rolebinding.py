"""RoleBinding, ClusterRoleBinding (rbac.authorization.k8s.io/v1): how they are defaulted, validated and shown.

Source: upstream's pkg/apis/rbac/validation, and its declarative rules.
"""

from __future__ import annotations

import datetime

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, not_supported, required
from moorings_core.base.scheme.printer_column import AGE, NAME, Column
from moorings_core.base.scheme.validation.formats import named
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object

RBAC = "rbac.authorization.k8s.io"


def set_subject_defaults(obj: Object) -> None:
    reference = obj.setdefault("roleRef", {})
    reference["apiGroup"] = reference.get("apiGroup") or RBAC
    for subject in obj.get("subjects") or ():
        if subject.get("kind") in ("User", "Group"):
            subject["apiGroup"] = subject.get("apiGroup") or RBAC


GROUP = "rbac.authorization.k8s.io"
SUBJECTS = ("ServiceAccount", "User", "Group")
_ROLE_REF = (("APIGroup", "apiGroup"), ("Kind", "kind"), ("Name", "name"))


def validate_role_binding(obj: Object) -> list[FieldError]:
    return _binding(obj, ("Role", "ClusterRole"), namespaced=True)


def validate_cluster_role_binding(obj: Object) -> list[FieldError]:
    return _binding(obj, ("ClusterRole",), namespaced=False)


def _binding(obj: Object, kinds: tuple[str, ...], *, namespaced: bool) -> list[FieldError]:
    reference, path = obj.get("roleRef") or {}, Path("roleRef")
    found, declared = list[FieldError](), list[FieldError]()
    for field, known in (("apiGroup", (GROUP,)), ("kind", kinds)):
        if reference.get(field, "") not in known:
            found.append(not_supported(path / field, reference.get(field, ""), known))
    if reference.get("name"):
        found += named(reference["name"], path / "name", names.path_segment)
    for i, subject in enumerate(obj.get("subjects") or ()):
        where = Path("subjects").at(i)
        found += _subject(subject, where, namespaced=namespaced)
        if not subject.get("name"):
            declared.append(required(where / "name"))
    if not reference.get("name"):
        declared.append(required(path / "name"))
    return found + declared


def _subject(subject: Object, path: Path, *, namespaced: bool) -> list[FieldError]:
    kind, name, group = subject.get("kind", ""), subject.get("name", ""), subject.get("apiGroup", "")
    if kind not in SUBJECTS:
        return [not_supported(path / "kind", kind, SUBJECTS)]
    if kind != "ServiceAccount":
        return [] if group == GROUP else [not_supported(path / "apiGroup", group, (GROUP,))]
    found = named(name, path / "name", names.subdomain) if name else []
    if group:
        found.append(not_supported(path / "apiGroup", group, ("",)))
    if not namespaced and not subject.get("namespace"):
        found.append(required(path / "namespace"))
    return found


def validate_role_ref_update(new: Object, old: Object) -> list[FieldError]:
    if new.get("roleRef") != old.get("roleRef"):
        shown = {name: (new.get("roleRef") or {}).get(field, "") for name, field in _ROLE_REF}
        return [invalid("roleRef", shown, "field is immutable")]
    return []


def _subjects(name: str, kind: str) -> Column:
    def read(binding: Object, _: datetime.datetime) -> str:
        found = (s for s in binding.get("subjects") or () if s.get("kind") == kind)
        return ", ".join(f"{s.get('namespace', '')}/{s['name']}" if kind == "ServiceAccount" else s["name"] for s in found)

    return Column(name, read, priority=1)


_COLUMNS_ROLE_REF = Column("Role", lambda o, _: f"{o['roleRef']['kind']}/{o['roleRef']['name']}")
_SUBJECTS = (_subjects("Users", "User"), _subjects("Groups", "Group"), _subjects("ServiceAccounts", "ServiceAccount"))


ROLE_BINDING = Strategy(
    set_defaults=set_subject_defaults,
    validate_name=names.path_segment,
    validate=validate_role_binding,
    validate_update=validate_role_ref_update,
    columns=(NAME, _COLUMNS_ROLE_REF, AGE, *_SUBJECTS),
    allows_create_on_update=True,
)


CLUSTER_ROLE_BINDING = Strategy(
    set_defaults=set_subject_defaults,
    validate_name=names.path_segment,
    validate=validate_cluster_role_binding,
    validate_update=validate_role_ref_update,
    columns=(NAME, _COLUMNS_ROLE_REF, AGE, *_SUBJECTS),
    allows_create_on_update=True,
)

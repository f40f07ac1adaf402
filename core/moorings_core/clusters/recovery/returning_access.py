"""Keeps a restore from giving access back to those who had lost it, and names those who get it back. Pure."""

from datetime import UTC, datetime

from moorings_core.base.terminal.plans import Method, PlanStep, counted
from moorings_core.client.resources import CLUSTER_ROLE_BINDINGS, ROLE_BINDINGS, SERVICE_ACCOUNTS
from moorings_core.clusters.access import objects
from moorings_core.clusters.access.objects import Grant
from moorings_core.clusters.access.revocations import REVOKED, annotation_with
from moorings_core.ports.losses import enumeration
from moorings_core.ports.objects import Object, annotations_of, labels_of, name_of, namespace_of

from .archive import Archive
from .history import History


def end_revoked_grants(archive: Archive, history: History) -> list[PlanStep]:
    """Remove the grants that were revoked after the backup, or that a new CA has ended, and return the steps about access."""
    accounts = list(filter(_is_of_grant, archive.all(SERVICE_ACCOUNTS)))
    ended = {name_of(account) for account in accounts if history.strangers or name_of(account) in history.revoked}
    archive.remove(SERVICE_ACCOUNTS, lambda account: _is_of_grant(account) and name_of(account) in ended)
    bindings = {objects.BINDING_PREFIX + name for name in ended}
    for resource in (ROLE_BINDINGS, CLUSTER_ROLE_BINDINGS):
        archive.remove(resource, lambda binding: name_of(binding) in bindings and objects.is_own_binding(binding))
    config_map = archive.cluster_file
    if revoked := annotation_with(config_map, [*history.revoked, *sorted(ended)]):
        config_map["metadata"]["annotations"] = {**annotations_of(config_map), REVOKED: revoked}
    grants = {name_of(account): Grant.of(account) for account in accounts}
    valid = {name: grant for name, grant in grants.items() if grant.state(datetime.now(UTC)) != "expired"}
    return [
        *_authority_steps(history),
        *_grant_steps(
            [grant for name, grant in valid.items() if name in ended], [grant for name, grant in valid.items() if name not in ended]
        ),
    ]


def _is_of_grant(account: Object) -> bool:
    return namespace_of(account) == objects.NAMESPACE and objects.LABEL in labels_of(account) and objects.is_own_account(account)


def _authority_steps(history: History) -> list[PlanStep]:
    if not history.strangers:
        return []
    note = "the backup's CA is valid again, with every kubeconfig that it has signed: replace it with `moorings ca rotate` afterwards"
    subject = f"{counted(len(history.strangers), 'node')} with another CA"
    return [PlanStep(subject, f"join {enumeration(history.strangers)} again", Method.RESTART, notes=[note])]


def _grant_steps(ended: list[Grant], returning: list[Grant]) -> list[PlanStep]:
    steps = []
    if ended:
        holders = enumeration(sorted(grant.holder for grant in ended))
        steps.append(PlanStep(f"access of {holders}", "ended after the backup, and stays ended", Method.DELETE))
    if returning:
        notes = sorted(f"{grant.holder}: {grant.rights}, until {grant.expires or 'an unknown time'}" for grant in returning)
        advice = "`moorings access revoke` ends any that you had revoked"
        steps.append(PlanStep(counted(len(returning), "grant"), "valid again", Method.CREATE, notes=[*notes, advice]))
    return steps

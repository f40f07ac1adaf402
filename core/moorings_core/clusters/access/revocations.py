"""The accounts of revoked grants, noted on the cluster's ConfigMap. Nodes keep a copy, so that a restore does not bring them back."""

from collections.abc import Iterable

from moorings_core.base.limits import MAX_REVOKED_GRANTS
from moorings_core.base.terminal.progress import say
from moorings_core.client.editing import edit
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.config.cluster_map import NAME, NAMESPACE
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden, NotFound
from moorings_core.ports.objects import Object, annotation_of

REVOKED = "moorings.dev/revoked-grants"


def revoked_accounts(config_map: Object) -> list[str]:
    """Return their names, the latest last."""
    return annotation_of(config_map, REVOKED).split()


def annotation_with(config_map: Object, accounts: Iterable[str]) -> str:
    """Return the annotation's value with further accounts."""
    names = list(dict.fromkeys([*revoked_accounts(config_map), *accounts]))
    return " ".join(names[-MAX_REVOKED_GRANTS:])


async def note_revocation(client: Client, accounts: Iterable[str]) -> None:
    """Add accounts to the annotation. A user who may not do that can revoke all the same. Raises ApiError."""
    names = list(accounts)
    if not names:
        return
    try:
        await edit(client, CONFIG_MAPS, NAME, NAMESPACE, lambda old: {"metadata": {"annotations": {REVOKED: annotation_with(old, names)}}})
    except NotFound:  # an API without a cluster file has no backups to restore
        return
    except Forbidden as error:
        say(f"warning: the restore of an earlier backup would bring this access back: {error}")

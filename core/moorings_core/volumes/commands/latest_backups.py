"""Which backups `moorings volume restore --latest` takes. It never mixes a set with other backups of its claims. Pure."""

from collections.abc import Sequence

from moorings_core.ports.objects import name_of
from moorings_core.volumes.volume_backups import OK, BackupEntry

from .backup_listing import Listed
from .following import amount
from .repositories import BackupError


def latest(listed: Sequence[Listed], namespaces: Sequence[str], claims: Sequence[str] = ()) -> list[Listed]:
    """Return the newest backup of each claim, with the rest of its set. Raises BackupError.

    The first of the namespaces that has backups counts. With claims, only their backups and sets do.
    """
    chosen: list[Listed] = []
    for run in _runs(_of_namespace(listed, namespaces)):
        names, taken = _claims(run), _claims(chosen)
        needed = (names.intersection(claims) if claims else names) - taken
        first = run[0].entry
        if needed and names & taken:
            raise BackupError(
                f"the newest backup of claim {min(needed)} is in set {first['set'][:8]}, but claim {min(names & taken)} of that set "
                "has a newer one, and the two may not fit together: restore by ID, or choose claims with --claim"
            )
        if needed:
            chosen += run
        if first["wholeNamespace"] and not claims:  # other claims of older backups had been deleted by then
            break
    if missing := set(claims) - _claims(chosen):
        raise BackupError(f"claim {min(missing)} has no restorable backup: `moorings volume backups` lists them")
    if not chosen:
        raise BackupError(f"no restorable backup of namespace {namespaces[0]} was found: --from names a repository")
    return chosen


def warnings(entry: BackupEntry, listed: Sequence[Listed]) -> list[str]:
    """Return why the newest restorable backup of a claim may not be the one that the user expects."""
    others = [each.entry for each in listed if (each.entry["namespace"], each.entry["claim"]) == (entry["namespace"], entry["claim"])]
    texts = []
    if newer := [other for other in others if other["time"] > entry["time"]]:
        texts.append(f"its newer backup {newer[-1]['id'][:8]} is {newer[-1]['state']}")
    if former := [other for other in others if other["claimUID"] not in ("", entry["claimUID"])]:
        texts.append(f"backup {former[-1]['id'][:8]} is of another claim with this name, and has {amount(former[-1]['dataBytes'])}")
    return texts


def _of_namespace(listed: Sequence[Listed], preferred: Sequence[str]) -> list[Listed]:
    present = sorted({each.entry["namespace"] for each in listed})
    matching = [name for name in preferred if name in present][:1] or present
    if len(matching) > 1:
        raise BackupError(f"the backups are of the namespaces {', '.join(present)}: restore into one of them with -n, or by ID")
    return [each for each in listed if each.entry["namespace"] in matching]


def _runs(listed: Sequence[Listed]) -> list[list[Listed]]:
    """Return the restorable sets and single backups, newest first. The limit of a listing may have cut its oldest set."""
    runs: dict[tuple[str, str], list[Listed]] = {}
    for each in listed:
        if each.entry["state"] == OK:
            runs.setdefault((name_of(each.repository), each.entry["set"] or each.entry["id"]), []).append(each)
    return [run for run in reversed(runs.values()) if len(run) >= run[0].entry["setSize"]]


def _claims(listed: Sequence[Listed]) -> set[str]:
    return {each.entry["claim"] for each in listed}

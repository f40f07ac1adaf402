"""The controller's side of a pause. `volumes.pod_pauses` has the protocol."""

from collections.abc import Iterable, Sequence

from moorings_core.client.resources import PODS, VOLUME_BACKUPS
from moorings_core.kubernetes.controllers.framework import Intent, View
from moorings_core.ports.client import Patch
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, Object, key_of, name_of, status_of, uid_of
from moorings_core.volumes.controllers.moves.state import patch
from moorings_core.volumes.pod_pauses import PAUSE, RENEW_SECONDS, RESUME, PauseRequest, answer_of, request_of
from moorings_core.volumes.volume_backups import is_finished

from .sets import PAUSED_STEPS, RESUMING, BackupSet

BY_PAUSE = "pausing backup"


def by_pause(pod: Object) -> Iterable[str]:
    """Index function for BY_PAUSE."""
    request = request_of(pod)
    return (f"{key_of(pod).namespace}/{request.backup}",) if request else ()


def writers(backups: BackupSet) -> list[Object]:
    """Return the pods that can write to a claim of the set."""
    found = {uid_of(pod): pod for member in backups.members for pod in member.users if not _only_reads(pod, member.claim_name)}
    return [found[uid] for uid in sorted(found)]


def rivals(backups: BackupSet) -> list[str]:
    """Return the names of other backups that are pausing some of the same pods."""
    leader, uids = backups.leader, set(map(uid_of, writers(backups)))
    others = [task for task in leader.view.within(VOLUME_BACKUPS, leader.namespace) if uid_of(task) != leader.uid and _token(task)]
    return [name_of(task) for task in others if uids.intersection(task["status"]["capture"]["pods"])]


def answers(backups: BackupSet) -> dict[str, str]:
    """Return the agents' answers in this round, by the name of the pod."""
    return {name_of(pod): answer_of(pod, _token(backups.leader.task)) for pod in writers(backups)}


def ask(backups: BackupSet) -> list[Intent]:
    """Return the writes that begin, renew or end the pause."""
    leader = backups.leader
    renewal = RESUME if backups.step == RESUMING else str(int(leader.now.timestamp() // RENEW_SECONDS))
    request = PauseRequest(name_of(leader.task), _token(leader.task), renewal)
    return [_annotate(pod, request) for pod in writers(backups) if request_of(pod) != request]


def withdraw(key: Key, task: Object | None, view: View) -> Sequence[Intent]:
    """Return the writes that remove the requests of a backup that is gone, or no longer pauses."""
    token = _token(task) if task else ""
    asked = view.by_index(PODS, BY_PAUSE, "/".join(key))
    stale = [pod for pod in asked if (request := request_of(pod)) and (not token or request.token != token)]
    return [patch(PODS, pod, {"metadata": {"annotations": {PAUSE: None}}}) for pod in stale]


def _token(task: Object) -> str:
    """Return what identifies the current pause of a backup, or "" if it has none."""
    capture = status_of(task).get("capture") or {}
    if is_finished(task) or not capture.get("pauses") or capture["step"] not in PAUSED_STEPS:
        return ""
    return f"{uid_of(task)}.{capture.get('round', 1)}"


def _annotate(pod: Object, request: PauseRequest) -> Intent:
    change = {"metadata": {"uid": uid_of(pod), "annotations": {PAUSE: str(request)}}}
    return Intent(Patch(PODS, *key_of(pod), change), ignored_errors=(NotFound,))


def _only_reads(pod: Object, claim: str) -> bool:
    sources = [volume.get("persistentVolumeClaim") or {} for volume in pod["spec"]["volumes"]]
    modes = [source.get("readOnly") for source in sources if source.get("claimName") == claim]
    return bool(modes) and all(modes)

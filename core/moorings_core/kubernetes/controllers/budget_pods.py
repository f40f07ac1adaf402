"""The pods of a disruption budget, by name and by owner."""

from moorings_core.ports.objects import Key, Object, is_deleting, name_of

from . import pods
from .controller_ref import controller_of
from .framework.ledgers import ChangeLog


class BudgetPods:
    """The summary of the pods that a budget selects."""

    def __init__(self) -> None:
        self.by_name: dict[str, Object] = {}
        self.by_owner: dict[str, dict[str, Object]] = {}
        """By the uid of their controller, "" for none"""
        self.owners = ChangeLog()
        """The references to their controllers, with the uid as name"""
        self.healthy = 0

    def add(self, obj: Object) -> None:
        """Count a pod."""
        name, reference = name_of(obj), controller_of(obj) or {}
        uid = reference.get("uid", "")
        if uid and uid not in self.by_owner:
            self.owners.changed(Key("", uid), None, reference)
        self.by_name[name] = self.by_owner.setdefault(uid, {})[name] = obj
        self.healthy += is_healthy(obj)

    def remove(self, obj: Object) -> None:
        """Take back `add`."""
        name, uid = name_of(obj), (controller_of(obj) or {}).get("uid", "")
        del self.by_name[name], self.by_owner[uid][name]
        if not self.by_owner[uid]:
            del self.by_owner[uid]
        if uid and uid not in self.by_owner:
            self.owners.changed(Key("", uid), obj, None)
        self.healthy -= is_healthy(obj)

    def pod_of(self, uid: str) -> Object:
        """Return one pod of an owner."""
        return next(reversed(self.by_owner[uid].values()))


def is_healthy(pod: Object) -> bool:
    """Whether a pod counts towards a budget's currentHealthy."""
    return not is_deleting(pod) and pods.is_ready(pod)

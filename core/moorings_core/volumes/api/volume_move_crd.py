"""CustomResourceDefinition of VolumeMoves: the data of a claim goes to another volume while its pods run."""

from collections.abc import Iterator

from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS, VOLUME_MOVES
from moorings_core.kubernetes.api.apiextensions.snapshot_crds import BOOLEAN, INTEGER, TIME, column, definition, rule, structure
from moorings_core.ports.objects import Object, Resource

TEXT: Object = {"type": "string", "maxLength": 1024}
NAME: Object = {"type": "string", "maxLength": 253, "minLength": 1}
SIZE: Object = {"type": "string", "pattern": r"^[1-9][0-9]{0,17}([KMGTP]i|[kMGTP])?$", "maxLength": 20}
RECORD: Object = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
MODE: Object = {"type": "string", "enum": ["ReadWriteOnce", "ReadWriteOncePod", "ReadWriteMany", "ReadOnlyMany"]}


def objects() -> Iterator[tuple[Resource, Object]]:
    """Yield the definition."""
    columns = [
        column("Claim", ".spec.claimName"),
        column("Class", ".spec.storageClassName"),
        column("Phase", ".status.phase"),
        column("Message", ".status.message"),
        column("Age", ".metadata.creationTimestamp", "date"),
    ]
    names = {"plural": VOLUME_MOVES.plural, "singular": "volumemove", "kind": VOLUME_MOVES.kind}
    parts = {"spec": _spec(), "status": _status()}
    made = definition(names, "Namespaced", parts, ["spec"], columns, group=VOLUME_MOVES.group, versions=(VOLUME_MOVES.version,))
    yield CUSTOM_RESOURCE_DEFINITIONS, made


def _spec() -> Object:
    fields = {
        "claimName": about(NAME, "The claim that is moved."),
        "storageClassName": about(NAME, "The class of the new volume; default: the current class."),
        "size": about(SIZE, "The size of the new volume; the default is the current size."),
        "accessModes": about(array(MODE, 4), "The access modes of the new volume; default: the current modes."),
        "nodeName": about(NAME, "The node on which the new volume is created; default: where the claim's pods run."),
        "zone": about(NAME, "The zone in which the new volume is created."),
        "volumeName": about(NAME, "A former volume of the claim, in place of a new one."),
        "discardChanges": about(BOOLEAN, "With volumeName: nothing is copied, the claim gets the data as it was."),
        "readAll": about(BOOLEAN, "Default true: every byte is compared while the pods are held. False trusts changed block tracking."),
        "force": about(BOOLEAN, "The containers of pods without a controller are restarted, too."),
        "updateTemplate": about(BOOLEAN, "The claim template of the claim's StatefulSet gets the new class and size."),
        "keepSeconds": about(INTEGER | {"minimum": 0, "maximum": 1 << 32}, "Until the old volume is forgotten, from completion on."),
        "dryRun": about(BOOLEAN, "Nothing moves: the claim's files are only counted, in status.sender.contents."),
        "after": about(TEXT, "NAMESPACE/NAME of a move that has to end first, unless the pods of another namespace hold it up."),
    }
    return structure(fields, required=["claimName"]) | {"x-kubernetes-validations": [rule("self == oldSelf", "Value is immutable")]}


def _status() -> Object:
    side = structure({"volume": TEXT, "node": TEXT, "pod": TEXT, "size": TEXT})
    sender = {
        **dict.fromkeys(("session", "error", "authority"), TEXT),
        **dict.fromkeys(("round", "totalBytes", "doneBytes", "writtenBytes", "stopAttempt", "verifiedAttempt"), INTEGER),
        **dict.fromkeys(("firstCopyMilliseconds", "firstRoundMilliseconds", "finalRoundMilliseconds"), INTEGER),
        **dict.fromkeys(("verifying", "converged", "tracked", "failed"), BOOLEAN),
        "sockets": array(TEXT, 21),
        "contents": structure(dict.fromkeys(("data", "padding", "inodes", "directories", "names"), INTEGER)),
    }
    receiver = {**dict.fromkeys(("address", "error", "session", "authority"), TEXT), "port": INTEGER, "foundFiles": INTEGER}
    return structure(
        {
            **dict.fromkeys(("phase", "message", "claimUID", "successorUID", "session", "templateError"), TEXT),
            **dict.fromkeys(("attempt", "readyPods", "stoppedAttempt", "templateAttempts"), INTEGER),
            **dict.fromkeys(("startTime", "switchTime", "completionTime"), TIME),
            "workloads": array(TEXT, 1000),
            "heldPods": about(array(TEXT, 1000), "The uids of the pods that may have mounted the old volume when it was held."),
            "claim": about(RECORD, "The claim, while it is being created again."),
            "statefulSet": about(RECORD, "The claim's StatefulSet, while it is being created again."),
            "deletesStatefulSet": about(BOOLEAN, "From here on, a missing StatefulSet is the move's own doing."),
            "source": side,
            "target": side,
            "snapshot": structure({"volume": TEXT, "unused": TEXT}),
            "sender": about(structure(sender), "Written by the agent of the source's node."),
            "receiver": about(structure(receiver), "Written by the agent of the target's node."),
        }
    )


def about(schema: Object, description: str) -> Object:
    """Return a schema with a description."""
    return schema | {"description": description}


def array(item: Object, most: int) -> Object:
    """Return the schema of a list with a limited length."""
    return {"type": "array", "items": item, "maxItems": most}

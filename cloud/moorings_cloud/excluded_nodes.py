"""Which nodes load balancers leave out, those of clouds and `metal`. Pure."""

from moorings_core.ports.objects import Object, labels_of, spec_of

LABEL = "node.kubernetes.io/exclude-from-external-load-balancers"
TO_BE_DELETED = "ToBeDeletedByClusterAutoscaler"
FALSE = ("0", "f", "F", "false", "FALSE", "False")
"""Source: Go's strconv.ParseBool, by which upstream's service controller reads the label"""


def is_excluded(node: Object) -> bool:
    """Whether a label keeps a node out of load balancers, or the cluster autoscaler is about to delete it."""
    excluded = labels_of(node).get(LABEL, "false") not in FALSE
    return excluded or any(taint["key"] == TO_BE_DELETED for taint in spec_of(node).get("taints") or ())

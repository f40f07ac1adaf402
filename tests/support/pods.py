"""Pods that run in labs, and their volumes. The builder behind them is the test kit's `pod`, which other tests call directly."""

from moorings_core.base.component_helpers.probe_pods import LAB_IMAGE
from moorings_testing import builders


def lab_pod(name, namespace="", *, container=None, mounted=None, **fields):
    """Return a busybox pod that sleeps, unless `container` has a command, and that ends at once when it is deleted.

    Each volume in `mounted` appears at /NAME. The other arguments are those of `builders.pod`.
    """
    main = {"command": ["sleep", "3600"]}
    defaults = {"image": LAB_IMAGE, "terminationGracePeriodSeconds": 0}
    if mounted is not None:
        main["volumeMounts"] = [{"name": volume["name"], "mountPath": f"/{volume['name']}"} for volume in mounted]
        defaults["volumes"] = list(mounted)
    return builders.pod(name, namespace, container=main | (container or {}), **defaults | fields)


def claim_volume(claim, name=None):
    """Return a pod's volume for a claim. By default it has the claim's name."""
    return {"name": name or claim, "persistentVolumeClaim": {"claimName": claim}}


def claim_volumes(claims):
    """Return a volume of the same name for each claim."""
    return [claim_volume(claim) for claim in claims]

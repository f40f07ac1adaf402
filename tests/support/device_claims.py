"""Objects of resource.k8s.io for tests."""

from moorings_testing import pod

DRIVER, FINALIZER = "gpu.example.org", "resource.kubernetes.io/delete-protection"


def device_object(kind, name, spec, namespace="", **metadata):
    metadata |= {"name": name} | ({"namespace": namespace} if namespace else {})
    return {"apiVersion": "resource.k8s.io/v1", "kind": kind, "metadata": metadata, "spec": spec}


def claim_spec(*requests):
    return {"devices": {"requests": [{"name": name, "exactly": {"deviceClassName": "gpu"}} for name in requests or ("gpu",)]}}


def consumer(made):
    return {"resource": "pods", "name": made["metadata"]["name"], "uid": made["metadata"]["uid"]}


def allocation(devices, *pods, driver=DRIVER, **more):
    """Return the status of a claim; devices: by request."""
    results = [{"request": request, "driver": driver, "pool": "n", "device": device, **more} for request, device in devices.items()]
    return {"allocation": {"devices": {"results": results}}} | ({"reservedFor": list(map(consumer, pods))} if pods else {})


def allocated_claim(name, *pods, devices=None, finalizers=(FINALIZER,), **more):
    devices = devices or {"gpu": "gpu-0"}
    made = device_object("ResourceClaim", name, claim_spec(*devices), "d", finalizers=list(finalizers))
    return made | {"status": allocation(devices, *pods, **more)}


def resource_slice(name, devices, *, driver=DRIVER, node="n", generation=1):
    pool = {"name": node, "generation": generation, "resourceSliceCount": 1}
    return device_object("ResourceSlice", name, {"driver": driver, "nodeName": node, "pool": pool, "devices": devices})


def claiming_pod(name, claim="", *, template="", node="n"):
    """Return a pod whose container has the one entry `gpu`."""
    source = {"resourceClaimName": claim} if claim else {"resourceClaimTemplateName": template}
    container = {"resources": {"claims": [{"name": "gpu"}]}}
    return pod(name, "d", node=node, container=container, resourceClaims=[{"name": "gpu", **source}])

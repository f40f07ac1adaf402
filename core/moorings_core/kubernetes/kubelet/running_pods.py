"""The endpoint /runningpods/: the pods that the container runtime runs now, whatever the API says of them.

Source: upstream's pkg/kubelet/server/server.go, getRunningPods; pkg/kubelet/container/runtime.go, Pod.ToAPIPod.
"""

from collections import defaultdict

from moorings_core.ports.objects import Object
from moorings_core.ports.runtime import Runtime


async def listed(runtime: Runtime) -> Object:
    """Return a PodList with names and images alone. Raises RuntimeFailure."""
    containers = defaultdict(list)
    for container in await runtime.containers():
        if container.state == "running":
            image = (await runtime.inspect(container.id)).image
            containers[container.sandbox].append({"name": container.name, "image": image, "resources": {}})
    items = [
        {
            "metadata": {"name": sandbox.name, "namespace": sandbox.namespace, "uid": sandbox.uid},
            "spec": {"containers": containers[sandbox.id] or None},
            "status": {},
        }
        for sandbox in await runtime.sandboxes()
        if sandbox.ready or sandbox.id in containers
    ]
    return {"kind": "PodList", "apiVersion": "v1", "metadata": {}, "items": items}

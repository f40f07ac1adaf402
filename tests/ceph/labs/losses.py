"""Ways to lose a node, and what is awaited around them."""

from datetime import datetime

LOSSES = {
    "power-off": ("kill", {}),
    "freeze": ("freeze", {}),
    "partition": ("partition", {}),
    "partition from the server": ("partition", {"peer": "server"}),  # the old pod goes on writing until it is fenced
}
PATIENCE = 180


def lose(lab, node, how):
    kind, options = LOSSES[how]
    return lab.fault(kind, node, **options)


def declared_lost(lab, node):
    """Return when a node that is still lost stopped being Ready, rounded down to a second."""
    (ready,) = (condition for condition in lab.get("node", node)["status"]["conditions"] if condition["type"] == "Ready")
    assert ready["status"] == "Unknown"
    return datetime.fromisoformat(ready["lastTransitionTime"]).timestamp()


def wait_until_recovered(lab, node):
    """The node takes pods again, and has let go of its volumes."""

    def is_recovered():
        state = lab.get("node", node)
        return not state["spec"].get("taints") and not state["status"].get("volumesInUse")

    lab.wait_for(f"{node} has recovered", is_recovered, PATIENCE)
    assert ".fuse " not in lab.node(node, "cat", "/proc/self/mountinfo")


def stateful_set(container, more=""):
    return f"""
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: db}}
spec:
  selector: {{matchLabels: {{app: db}}}}
  template:
    metadata: {{labels: {{app: db}}}}
    spec:
      terminationGracePeriodSeconds: 2
      containers: [{container}]
      volumes: [{{name: outside, hostPath: {{path: /outside}}}}]
      {more}
  volumeClaimTemplates:
  - metadata: {{name: data}}
    spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 256Mi}}}}}}
"""

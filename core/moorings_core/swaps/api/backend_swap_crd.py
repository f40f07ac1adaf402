"""CustomResourceDefinition of BackendSwaps: a port of the running cluster gets another backend or other parameters."""

from collections.abc import Iterator

from moorings_core.client.resources import BACKEND_SWAPS, CUSTOM_RESOURCE_DEFINITIONS
from moorings_core.kubernetes.api.apiextensions.snapshot_crds import BOOLEAN, INTEGER, TEXT, TIME, column, definition, rule, structure
from moorings_core.ports.objects import Object, Resource
from moorings_core.volumes.api.volume_move_crd import NAME, about

PORTS = ["network", "services", "dns", "storage", "cloud", "gateway", "store", "ranges"]
PHASES = "Pending Checking Preparing Switching Verifying Retiring RollingBack Completed Refused RolledBack Failed"
TREE: Object = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
SECONDS: Object = {"type": "number", "minimum": 0, "maximum": 365 * 86400}


def objects() -> Iterator[tuple[Resource, Object]]:
    """Yield the definition."""
    columns = [
        column("Port", ".spec.port"),
        column("From", ".status.source.backend"),
        column("To", ".status.target.backend"),
        column("Phase", ".status.phase"),
        column("Nodes", ".status.nodes"),
        column("Age", ".metadata.creationTimestamp", "date"),
        column("Waiting", ".status.waitingFor") | {"priority": 1},
        column("Message", ".status.message") | {"priority": 1},
        column("Dry-Run", ".spec.dryRun", "boolean"),  # last, because scripts read the others by position
    ]
    names = {"plural": BACKEND_SWAPS.plural, "singular": "backendswap", "kind": BACKEND_SWAPS.kind}
    parts = {"spec": _spec(), "status": _status()}
    crd = definition(names, "Cluster", parts, ["spec"], columns, group=BACKEND_SWAPS.group, versions=(BACKEND_SWAPS.version,))
    yield CUSTOM_RESOURCE_DEFINITIONS, crd


def _spec() -> Object:
    options = {
        "drainSeconds": about(
            SECONDS,
            "Cloud, gateway, DNS: how long the old addresses or ports still serve. External network, ranges: the limit for one node.",
        ),
        "force": about(BOOLEAN, "Network, services, DNS: all of the port's skip and allow options. Storage: the same as allowUnownedPods."),
        "keepSeconds": about(INTEGER | {"minimum": 0, "maximum": 1 << 32}, "Storage: how long the old volumes are kept."),
        "readAll": about(BOOLEAN, "Storage: default true. False trusts changed block tracking."),
        "growVolumes": about(BOOLEAN, "Storage: volumes that would be over 90 % full get a larger size."),
        "remove": about(BOOLEAN, "Storage: the class is removed."),
        "skipProbes": about(BOOLEAN, "Don't send test traffic through the new backend. Storage and the store have none."),
        "skipHealthCheck": about(BOOLEAN, "Don't wait until the workloads are as healthy as before the swap."),
        "allowUnownedPods": about(BOOLEAN, "Storage, ranges, external network: also restart pods that have no controller."),
        "allowPartition": about(BOOLEAN, "External network: moved and unmoved pods need not reach each other during the swap."),
        "allowDnsLoss": about(BOOLEAN, "DNS: continue even if network policies keep pods from the new server."),
        "allowDataLoss": about(BOOLEAN, "Continue even if data is destroyed."),
        "allowStranding": about(BOOLEAN, "Continue even if a workload can't run afterwards."),
        "allowLocalVolumes": about(BOOLEAN, "Storage: continue even if volumes no longer outlive their node."),
    }
    plan = {
        "source": about(_choice(), "The configuration that the plan started from."),
        "losses": about({"type": "array", "items": TREE}, "The losses that the plan named. If omitted, any are accepted."),
    }
    fields = {
        "port": about(TEXT | {"enum": PORTS}, "What is swapped."),
        "name": about(NAME, "Storage: the class."),
        "backend": about(NAME, "The new backend; default: the current backend."),
        "parameters": about(TREE, "Parameters of the backend that change; null removes one."),
        "settings": about(TREE, "Other fields of the port's section in the cluster file that change, such as mtu."),
        "replace": about(BOOLEAN, "Parameters and settings that are not given return to their defaults."),
        "dryRun": about(BOOLEAN, "The swap ends after its check."),
        "timeoutSeconds": about(SECONDS, "The swap is rolled back unless it is verified so long after its start."),
        "options": structure(options),
        "plan": about(structure(plan, required=["source"]), "The swap is refused unless it starts there and has no other losses."),
    }
    rules = [
        rule("self == oldSelf", "Value is immutable: create a BackendSwap with another name"),
        rule("has(self.name) == (self.port == 'storage')", "name is the storage class: required for storage, forbidden otherwise"),
        rule("self.port == 'storage' || !has(self.options) || !has(self.options.remove)", "only a storage class can be removed"),
    ]
    return structure(fields, required=["port"]) | {"x-kubernetes-validations": rules}


def _choice() -> Object:
    return structure({"backend": TEXT, "parameters": TREE, "settings": TREE})


def _status() -> Object:
    return structure(
        {
            **dict.fromkeys(("reason", "message", "waitingFor", "nodes"), TEXT),
            **dict.fromkeys(("startTime", "deadline", "completionTime"), TIME),
            "phase": TEXT | {"enum": PHASES.split()},
            "position": about(INTEGER, "Swaps start in the order of their positions."),
            "source": _choice(),
            "target": _choice(),
            "notes": {"type": "array", "items": TEXT},
            "losses": about({"type": "array", "items": TREE}, "What the swap takes away, and from which objects."),
            "nodeStates": {"type": "object", "additionalProperties": TEXT},
            "state": about(TREE, "State that the controller needs to resume after a restart."),
        }
    )

"""The pods through which the built-in judges see the cluster, whatever application it runs. Pure."""

from collections.abc import Sequence

from moorings_core.ports.objects import Object

NAMESPACE = "moorings-explore"
IMAGE = "moorings.dev/busybox:1"
PROBE = "probe"
"""A DaemonSet: the source of requests, and the server of lasting streams"""
REPLICAS = "replicas"
"""A Deployment that rollouts and drains replace. It shares the Service `echo` with the probes"""
WRITER = "writer"
ECHO_PORT = 7
DENIED_PORT = 9
WRITE_PORT = 7000
READ_PORT = 7001
LOG = "/data/log"
MAX_WRITERS = 3
SERVE = f"trap exit TERM; nc -ll -p {DENIED_PORT} -e cat & nc -ll -p {ECHO_PORT} -e cat & wait $!"
"""Like many servers, it ends at once on SIGTERM, so only the endpoint drain keeps requests from failing"""
GRACE_SECONDS = 4
"""The least that leaves the endpoint drain its default time"""
PRE_STOP = {"preStop": {"exec": {"command": ["sleep", "2"]}}}
"""What users of upstream's kubelet write in place of an endpoint drain"""
APPEND = f'read record && printf "\\n%s\\n" $record >>{LOG} && sync {LOG} && echo $record'
"""The first newline ends a record that a full disk has cut short"""
STORE = f"""
trap exit TERM
touch {LOG} && sync /data {LOG} || exit
nc -ll -p {READ_PORT} -e sh -c 'cat {LOG} && echo end' &
nc -ll -p {WRITE_PORT} -e sh -c '{APPEND}' &
wait
"""


def writer_of(storage_class: str) -> str:
    """Return the name of the StatefulSet that writes to a class."""
    return f"{WRITER}-{storage_class.replace('.', '-')[:40].rstrip('-')}"


def claim_of(writer: str) -> str:
    """Return the name of a writer's claim."""
    return f"data-{writer}-0"


def objects(storage_classes: Sequence[str], has_drain: bool = True) -> list[Object]:
    """Return all canaries. The policy comes first, so that no pod is ever without it."""
    policy = {"podSelector": {}, "ingress": [{"ports": [{"port": ECHO_PORT}]}]}
    server = _server() if has_drain else _server(lifecycle=PRE_STOP)
    selector = {"matchLabels": {"app": REPLICAS}}
    spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": selector}
    return [
        _object("networking.k8s.io/v1", "NetworkPolicy", "only-echo", policy),
        _service("echo", {"serves": "echo"}, ECHO_PORT),
        _service("stream", {"app": PROBE}, ECHO_PORT),
        _service("denied", {"app": REPLICAS}, DENIED_PORT),  # no policy keeps a probe from itself
        _workload("DaemonSet", PROBE, {**server, "tolerations": [{"operator": "Exists"}]}, {"serves": "echo"}),
        _workload("Deployment", REPLICAS, {**server, "topologySpreadConstraints": [spread]}, {"serves": "echo"}, replicas=3),
        *map(_writer, storage_classes),
    ]


def reader(claim: str) -> Object:
    """Return a pod that has a restored claim where a writer has its own."""
    spec = {**_pod("exec sleep 1d"), "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": claim}}]}
    spec["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    return _object("v1", "Pod", claim, {**spec, "terminationGracePeriodSeconds": 0})


def records(log: str) -> set[int]:
    """Return the records of a writer's file. A power cut may have left zeros in it."""
    return {int(word) for word in log.replace("\0", " ").split() if word.isascii() and word.isdecimal()}


def _server(**fields: object) -> Object:
    return _pod(SERVE, readinessProbe={"tcpSocket": {"port": ECHO_PORT}, "periodSeconds": 1, "timeoutSeconds": 5}, **fields)


def _writer(storage_class: str) -> Object:
    claim = {"accessModes": ["ReadWriteOnce"], "storageClassName": storage_class, "resources": {"requests": {"storage": "32Mi"}}}
    pod = _pod(STORE, volumeMounts=[{"name": "data", "mountPath": "/data"}])
    writer = _workload("StatefulSet", writer_of(storage_class), pod, {})
    writer["spec"]["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": claim}]
    return writer


def _pod(script: str, **fields: object) -> Object:
    """Without a request, a pod gets no CPU time beside a busy agent."""
    container = {"name": "main", "image": IMAGE, "command": ["sh", "-c", script], "resources": {"requests": {"cpu": "50m"}}, **fields}
    return {"containers": [container], "terminationGracePeriodSeconds": GRACE_SECONDS, "automountServiceAccountToken": False}


def _workload(kind: str, name: str, pod: Object, labels: dict[str, str], **fields: object) -> Object:
    template = {"metadata": {"labels": {"app": name, **labels}}, "spec": pod}
    return _object("apps/v1", kind, name, {"selector": {"matchLabels": {"app": name}}, "template": template, **fields})


def _service(name: str, selector: dict[str, str], port: int) -> Object:
    return _object("v1", "Service", name, {"selector": selector, "ports": [{"port": port}]})


def _object(api_version: str, kind: str, name: str, spec: Object) -> Object:
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, "namespace": NAMESPACE}, "spec": spec}

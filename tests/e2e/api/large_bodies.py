"""Requests within the limits that cost the most work: the largest bodies of many kinds, and small ones that grow."""

from __future__ import annotations

import json
import re
from typing import NamedTuple

from moorings_core.base.limits import MAX_EXPRESSIONS, MAX_OBJECT_VALUES
from moorings_core.kubernetes.api.formats.json_body import count_values

BODY = 3 * 1024 * 1024 - 1024
JSON, YAML, PROTOBUF = "application/json", "application/yaml", "application/vnd.kubernetes.protobuf"
MERGE, STRATEGIC, PATCH = (f"application/{kind}" for kind in ("merge-patch+json", "strategic-merge-patch+json", "json-patch+json"))
APPLY, TABLE = "application/apply-patch+yaml", "table"
CORE, SPACE = "/api/v1/namespaces/default", "namespaces/default"
MAPS, PODS, DEPLOYMENTS = f"{CORE}/configmaps", f"{CORE}/pods", f"/apis/apps/v1/{SPACE}/deployments"
REVIEWS = "/apis/authentication.k8s.io/v1/selfsubjectreviews"
ACCESS = "/apis/authorization.k8s.io/v1/subjectaccessreviews"
DEFINITIONS, WIDE = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", f"/apis/example.com/v1/{SPACE}/wides"
ADMISSION = "/apis/admissionregistration.k8s.io/v1"


class Case(NamedTuple):
    """One request."""

    name: str
    method: str
    path: str
    type: str = JSON
    body: bytes | None = None


def many(item, most=10**7, size=BODY, values=MAX_OBJECT_VALUES - 100):
    """Return as many items, or fields, as fit into a body and an object, with commas."""
    sample = item % {b"i": 100_000} if b"%" in item else item
    each = count_values(json.loads(b"{%b}" % sample if re.match(rb'"[^"]*":', sample) else b"[%b]" % sample), values)
    count = min(most, (size - 400) // (len(sample) + 1), values // each)
    return b",".join(item % {b"i": i} if b"%" in item else item for i in range(count))


def named(name, rest):
    """Return an object with a name and more fields."""
    return b'{"metadata":{"name":"%b"},%b}' % (name.encode(), rest)


def pod(name, container, rest=b""):
    """Return a pod whose first container has more fields."""
    return named(name, b'"spec":{"containers":[{"name":"c","image":"i"%b}]%b}' % (container, rest))


def workload(name, container, rest=b""):
    """Return what has a pod template, with more fields in its spec."""
    labels = b'"selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}}'
    return named(name, b'"spec":{%b,"spec":{"containers":[{"name":"c","image":"i"%b}]}}%b}' % (labels, container, rest))


def definition(plural, kind, properties):
    """Return a CustomResourceDefinition."""
    schema = {"openAPIV3Schema": {"type": "object", "properties": properties}}
    versions = [{"name": "v1", "served": True, "storage": True, "schema": schema}]
    spec = {"group": "example.com", "scope": "Namespaced", "names": {"plural": plural, "kind": kind}, "versions": versions}
    return json.dumps({"metadata": {"name": f"{plural}.example.com"}, "spec": spec}, separators=(",", ":")).encode()


def hostile():
    """Yield what no program sends by itself."""
    yield Case("YAML: 5,000 brackets", "POST", REVIEWS, YAML, b"a: " + b"[" * 5000)
    yield Case("YAML: 3 MB of lines", "POST", REVIEWS, YAML, b"a: |\n" + b"  a line\n" * (BODY // 9 - 1))
    yield Case("YAML: 3 MB of short keys", "POST", REVIEWS, YAML, b"".join(b"k%d: 1\n" % i for i in range(250_000)))
    yield Case("JSON: 900 levels", "POST", MAPS, JSON, b'{"metadata":{"name":"deep"},"a":' + b'{"a":' * 900 + b"1" + b"}" * 901)
    yield Case("JSON: broken at its end", "POST", MAPS, JSON, b'{"data":{' + b'"a":"b",' * 380_000 + b"!")
    yield Case("JSON: a million empty lists", "POST", MAPS, JSON, named("empty", b'"x":[' + many(b"[]", values=10**7) + b"]"))
    yield Case("protobuf: empty fields", "POST", MAPS, PROTOBUF, b"k8s\0" + b"\x0a\x00" * 1_500_000)
    copies = [{"op": "copy", "from": "/data", "path": f"/data/k{i}"} for i in range(26)]
    bomb = [{"op": "add", "path": "/data", "value": {"a": "x" * 20}}, *copies]
    yield Case("JSON patch: copies that double", "PATCH", f"{MAPS}/small", PATCH, json.dumps(bomb).encode())
    operations = [{"op": "add", "path": f"/data/k{i}", "value": "x" * 200} for i in range(10_000)]
    yield Case("JSON patch: 10,000 operations", "PATCH", f"{MAPS}/small", PATCH, json.dumps(operations).encode())
    yield Case("JSON patch: too many operations", "PATCH", f"{MAPS}/small", PATCH, b"[" + many(b'{"op":"x"}', values=10**7) + b"]")
    yield Case("merge patch: 3 MB", "PATCH", f"{MAPS}/small", MERGE, b'{"data":{' + many(b'"%(i)x":""') + b"}}")
    yield Case("DeleteOptions: 3 MB", "DELETE", f"{MAPS}/absent", JSON, b'{"dryRun":[' + many(b'"All"', values=10**7) + b"]}")


def configuration():
    """Yield writes and reads of a ConfigMap with very many keys, and of metadata."""
    keys = many(b'"%(i)x":"x"')
    yield Case("ConfigMap of empty values", "POST", MAPS, JSON, named("keys", b'"data":{' + many(b'"%(i)x":""') + b"}"))
    yield Case("ConfigMap, large, create", "POST", MAPS, JSON, named("large", b'"data":{' + keys + b"}"))
    yield Case("ConfigMap, large, merge patch", "PATCH", f"{MAPS}/large", MERGE, b'{"metadata":{"labels":{"a":"b"}}}')
    yield Case("ConfigMap, large, strategic patch", "PATCH", f"{MAPS}/large", STRATEGIC, b'{"metadata":{"labels":{"a":"c"}}}')
    yield Case("ConfigMap, large, JSON patch", "PATCH", f"{MAPS}/large", PATCH, b'[{"op":"add","path":"/data/new","value":"x"}]')
    apply = f"{MAPS}/large?fieldManager=x&force=true"
    yield Case("ConfigMap, large, apply a key", "PATCH", apply, APPLY, b'{"apiVersion":"v1","kind":"ConfigMap","data":{"other":"y"}}')
    whole = b'{"apiVersion":"v1","kind":"ConfigMap","data":{' + keys + b"}}"
    yield Case("ConfigMap, large, apply all", "PATCH", apply, APPLY, whole)
    yield Case("ConfigMap, large, table", "GET", MAPS, TABLE)
    yield Case("ConfigMap, large, delete", "DELETE", f"{MAPS}/large")
    yield Case("labels", "POST", MAPS, JSON, b'{"metadata":{"name":"l","labels":{' + many(b'"l%(i)d":"v"') + b"}}}")
    yield Case("annotations", "POST", MAPS, JSON, b'{"metadata":{"name":"a","annotations":{' + many(b'"l%(i)d":"v"') + b"}}}")
    yield Case("finalizers", "POST", MAPS, JSON, b'{"metadata":{"name":"f","finalizers":[' + many(b'"a/b%(i)d"') + b"]}}")
    owner = b'{"apiVersion":"v1","kind":"Pod","name":"x%(i)d","uid":"u%(i)d"}'
    yield Case("ownerReferences", "POST", MAPS, JSON, b'{"metadata":{"name":"o","ownerReferences":[' + many(owner) + b"]}}")
    entry = b'{"manager":"m%(i)d","operation":"Update","apiVersion":"v1","fieldsType":"FieldsV1","fieldsV1":{"f:data":{"f:a%(i)d":{}}}}'
    yield Case("managedFields", "POST", MAPS, JSON, b'{"metadata":{"name":"m","managedFields":[' + many(entry) + b"]}}")
    yield Case("Secret", "POST", f"{CORE}/secrets", JSON, named("s", b'"stringData":{' + many(b'"k%(i)d":"v"', 60_000) + b"}"))


def pods():
    """Yield pods and what makes pods."""
    container = b'{"name":"c%(i)d","image":"i","resources":{"requests":{"cpu":"1"}}}'
    yield Case("Pod: containers", "POST", PODS, JSON, named("c", b'"spec":{"containers":[' + many(container) + b"]}"))
    env = b',"env":[' + many(b'{"name":"E%(i)d","value":"$(E%(i)d)"}') + b"]"
    yield Case("Pod: environment", "POST", PODS, JSON, pod("e", env))
    yield Case("Pod: arguments", "POST", PODS, JSON, pod("a", b',"args":[' + many(b'"a%(i)d"') + b"]"))
    port = b'{"name":"p%(i)d","containerPort":%(i)d}'
    yield Case("Pod: ports", "POST", PODS, JSON, pod("p", b',"ports":[' + many(port) + b"]"))
    tolerations = b',"tolerations":[' + many(b'{"key":"k%(i)d","operator":"Exists"}') + b"]"
    yield Case("Pod: tolerations", "POST", PODS, JSON, pod("t", b"", tolerations))
    mounts = b',"volumeMounts":[' + many(b'{"name":"v%(i)d","mountPath":"/%(i)d"}', 12_000) + b"]"
    volumes = b',"volumes":[' + many(b'{"name":"v%(i)d","emptyDir":{}}', 12_000) + b"]"
    yield Case("Pod: volumes", "POST", PODS, JSON, pod("v", mounts, volumes))
    yield Case(
        "Deployment", "POST", DEPLOYMENTS, JSON, workload("large", b',"args":[' + many(b'"a%(i)d"', 100_000) + b"]", b',"replicas":3')
    )
    env = many(b'{"name":"E%(i)d","value":"x"}', 30_000)
    yield Case("Deployment with variables", "POST", DEPLOYMENTS, JSON, workload("env", b',"env":[' + env + b"]", b',"replicas":0'))
    env = many(b'{"name":"E%(i)d","value":"y"}', 50_000)
    patch = b'{"spec":{"template":{"spec":{"containers":[{"name":"c","env":[' + env + b"]}]}}}}"
    yield Case("strategic patch of 50,000 variables", "PATCH", f"{DEPLOYMENTS}/env", STRATEGIC, patch)
    claim = b'{"metadata":{"name":"v%(i)d"},"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}}'
    claims = b',"serviceName":"x","replicas":1,"volumeClaimTemplates":[' + many(claim) + b"]"
    yield Case("StatefulSet: claims", "POST", f"/apis/apps/v1/{SPACE}/statefulsets", JSON, workload("s", b"", claims))
    job = b'"spec":{"template":{"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"i","env":[' + env + b"]}]}}}"
    yield Case("Job", "POST", f"/apis/batch/v1/{SPACE}/jobs", JSON, named("j", job))


def network():
    """Yield what agents and proxies read."""
    address = b'{"ip":"10.1.2.3","hostname":"h%(i)d"}'
    subsets = b'"subsets":[{"addresses":[' + many(address) + b'],"ports":[{"port":80}]}]'
    yield Case("Endpoints", "POST", f"{CORE}/endpoints", JSON, named("e", subsets))
    endpoints = b'"addressType":"IPv4","ports":[{"port":80}],"endpoints":[' + many(b'{"addresses":["10.1.2.3"],"hostname":"h%(i)d"}') + b"]"
    yield Case("EndpointSlice", "POST", f"/apis/discovery.k8s.io/v1/{SPACE}/endpointslices", JSON, named("e", endpoints))
    peers = b'"spec":{"podSelector":{},"ingress":[{"from":[' + many(b'{"ipBlock":{"cidr":"10.0.0.0/8"}}') + b"]}]}"
    yield Case("NetworkPolicy", "POST", f"/apis/networking.k8s.io/v1/{SPACE}/networkpolicies", JSON, named("n", peers))
    for name, count in (("all", 10**7), ("few", 2000)):
        ports = b'"spec":{"type":"NodePort","ports":[' + many(b'{"name":"p%(i)d","port":1%(i)d}', count) + b"]}"
        yield Case(f"Service: ports, {name}", "POST", f"{CORE}/services", JSON, named(name, ports))
    path = b'{"path":"/","pathType":"Prefix","backend":{"service":{"name":"s","port":{"number":1}}}}'
    rules = b'"spec":{"rules":[' + many(b'{"host":"h%(i)d.x","http":{"paths":[' + path + b"]}}") + b"]}"
    yield Case("Ingress", "POST", f"/apis/networking.k8s.io/v1/{SPACE}/ingresses", JSON, named("i", rules))


def cluster():
    """Yield roles, reviews, admission, nodes and selectors."""
    roles = "/apis/rbac.authorization.k8s.io/v1"
    rules = b'"rules":[' + many(b'{"apiGroups":["g%(i)d"],"resources":["r"],"verbs":["get"]}') + b"]"
    yield Case("ClusterRole", "POST", f"{roles}/clusterroles", JSON, named("c", rules))
    reference = b'"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"c"}'
    subject = b'{"kind":"User","name":"u%(i)d","apiGroup":"rbac.authorization.k8s.io"}'
    binding = named("r", reference + b',"subjects":[' + many(subject) + b"]")
    yield Case("RoleBinding", "POST", f"{roles}/{SPACE}/rolebindings", JSON, binding)
    asked = b'{"spec":{"user":"u","resourceAttributes":{"verb":"get","resource":"pods"},'
    yield Case("SubjectAccessReview: extra", "POST", ACCESS, JSON, asked + b'"extra":{' + many(b'"e%(i)d":["a"]') + b"}}}")
    yield Case("SubjectAccessReview: groups", "POST", ACCESS, JSON, asked + b'"groups":[' + many(b'"g%(i)d"') + b"]}}")
    taints = b'"spec":{"taints":[' + many(b'{"key":"k%(i)d","effect":"NoSchedule"}') + b"]}"
    yield Case("Node: taints", "POST", "/api/v1/nodes", JSON, named("n", taints))
    selector = b'"spec":{"selector":{"matchExpressions":[' + many(b'{"key":"k%(i)d","operator":"Exists"}') + b"]}}"
    yield Case("PodDisruptionBudget", "POST", f"/apis/policy/v1/{SPACE}/poddisruptionbudgets", JSON, named("p", selector))
    rule = b'{"apiGroups":["x"],"apiVersions":["v1"],"operations":["CREATE"],"resources":["nothings"]}'
    for name, count in (("all", 10**7), ("most", MAX_EXPRESSIONS)):
        validations = b'"validations":[' + many(b'{"expression":"object.metadata.name != \'%(i)d\'"}', count)
        policy = b'"spec":{"matchConstraints":{"resourceRules":[' + rule + b"]}," + validations + b"]}"
        yield Case(f"ValidatingAdmissionPolicy, {name}", "POST", f"{ADMISSION}/validatingadmissionpolicies", JSON, named(name, policy))
    names = rule[:-1] + b',"resourceNames":[' + many(b'"n%(i)d"') + b"]}"
    policy = b'"spec":{"matchConstraints":{"resourceRules":[' + names + b']},"validations":[{"expression":"true"}]}'
    yield Case("ValidatingAdmissionPolicy, names", "POST", f"{ADMISSION}/validatingadmissionpolicies", JSON, named("names", policy))
    client = b'"admissionReviewVersions":["v1"],"sideEffects":"None","clientConfig":{"url":"https://127.0.0.1:1/"}'
    hooks = b'"webhooks":[' + many(b'{"name":"a.b.c%(i)d",' + client + b',"rules":[' + rule + b"]}") + b"]"
    configurations = f"{ADMISSION}/validatingwebhookconfigurations"
    yield Case("ValidatingWebhookConfiguration", "POST", configurations, JSON, named("w", hooks))
    yield Case("ValidatingWebhookConfiguration, delete", "DELETE", f"{configurations}/w")
    values = ",".join(f"x{i}" for i in range(9000))
    yield Case("label selector: values", "GET", f"{PODS}?labelSelector=a+in+({values})")
    yield Case("label selector: terms", "GET", f"{PODS}?labelSelector={values}")
    names = ",".join(f"metadata.name!=x{i}" for i in range(2500))
    yield Case("field selector: terms", "GET", f"{PODS}?fieldSelector={names}")


def custom():
    """Yield CustomResourceDefinitions, and objects of a custom kind."""
    properties = {f"p{i}": {"type": "string", "pattern": f"^a{i}$"} for i in range(24_000)}
    yield Case(
        "CRD: patterns",
        "POST",
        DEFINITIONS,
        JSON,
        definition("patterns", "Pattern", {"spec": {"type": "object", "properties": properties}}),
    )
    enum = {"type": "string", "enum": [f"p{i}" for i in range(MAX_OBJECT_VALUES - 100)]}
    yield Case("CRD: enum", "POST", DEFINITIONS, JSON, definition("enums", "Enum", {"spec": enum}))
    rules = [{"rule": f"self.a != 'x{i}'"} for i in range(3000)]
    ruled = {"type": "object", "properties": {"a": {"type": "string", "maxLength": 10}}, "x-kubernetes-validations": rules}
    yield Case("CRD: rules", "POST", DEFINITIONS, JSON, definition("rules", "Rule", {"spec": ruled}))
    properties = {
        "spec": {"type": "object", "x-kubernetes-preserve-unknown-fields": True},
        "map": {"type": "object", "additionalProperties": {"type": "string"}},
        "list": {"type": "array", "items": {"type": "object", "properties": {"a": {"type": "integer", "default": 1}}}},
    }
    yield Case("CRD", "POST", DEFINITIONS, JSON, definition("wides", "Wide", properties))
    fields = b'"apiVersion":"example.com/v1","kind":"Wide"'
    yield Case("custom: fields", "POST", WIDE, JSON, named("f", fields + b',"spec":{' + many(b'"%(i)x":1') + b"}"))
    yield Case("custom: list", "POST", WIDE, JSON, named("l", fields + b',"list":[' + many(b"{}") + b"]"))
    yield Case("custom: map", "POST", WIDE, JSON, named("m", fields + b',"map":{' + many(b'"%(i)x":""') + b"}"))
    yield Case("custom: get", "GET", f"{WIDE}/m")
    yield Case("custom: list all", "GET", WIDE)
    yield Case("custom: table", "GET", WIDE, TABLE)
    yield Case("custom: merge patch", "PATCH", f"{WIDE}/m", MERGE, b'{"metadata":{"labels":{"a":"b"}}}')
    yield Case("custom: delete", "DELETE", f"{WIDE}/m")


def cases():
    """Yield all; those who come later use what the earlier made."""
    yield Case("a small ConfigMap", "POST", MAPS, JSON, named("small", b'"data":{"a":"b"}'))
    for group in (hostile, configuration, pods, network, cluster, custom):
        yield from group()

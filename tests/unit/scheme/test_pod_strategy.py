"""What the server makes of a new pod, and the annotations that it takes."""

import pytest

from moorings_core.base.component_helpers.security_profiles import APP_ARMOR, SECCOMP, SECCOMP_POD
from moorings_core.kubernetes.apis import rest
from moorings_core.kubernetes.apis.core.pod.validation.pod_annotations import COST, MIRROR
from moorings_core.kubernetes.apis.validation import validate_create, validate_status, validate_update
from moorings_core.kubernetes.apis.warnings import of_status

from .objects import POD, changed, defaulted, resource

PODS = resource("", "pods")
REQUIRED, PREFERRED = "requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution"
LOCAL = {"type": "Localhost", "localhostProfile": "a"}


def made(changes):
    pod = defaulted("", "pods", changed(POD, {"metadata.uid": "u", **changes}))
    rest.prepare_create(PODS, pod)
    return pod


def told(errors):
    return [str(error).replace("metadata.annotations", "@") for error in errors]


def test_match_label_keys_are_merged_into_selectors():
    term = {"labelSelector": {"matchLabels": {"a": "b"}}, "matchLabelKeys": ["hash", "none"], "mismatchLabelKeys": ["tenant"]}
    affinity = {
        "podAffinity": {REQUIRED: [term, {"matchLabelKeys": ["hash"]}]},
        "podAntiAffinity": {PREFERRED: [{"podAffinityTerm": term}]},
    }
    labels = {"hash": "x", "tenant": "t"}
    pod = made({"metadata.labels": labels, "spec.affinity": affinity, "spec.topologySpreadConstraints": [term]})
    same, other = ({"key": k, "operator": o, "values": [v]} for k, o, v in (("hash", "In", "x"), ("tenant", "NotIn", "t")))
    written = {"matchLabels": {"a": "b"}, "matchExpressions": [same, other]}
    first, second = pod["spec"]["affinity"]["podAffinity"][REQUIRED]
    assert first["labelSelector"] == written and "labelSelector" not in second
    assert pod["spec"]["affinity"]["podAntiAffinity"][PREFERRED][0]["podAffinityTerm"]["labelSelector"] == written
    assert pod["spec"]["topologySpreadConstraints"][0]["labelSelector"] == written


@pytest.mark.parametrize(
    ("annotation", "pod", "container", "after"),
    [
        ("unconfined", None, None, {"type": "Unconfined"}),
        ("runtime/default", LOCAL, None, {"type": "RuntimeDefault"}),
        ("localhost/a", None, None, LOCAL),
        ("localhost/a", LOCAL, None, None),
        ("localhost/a", None, {"type": "Unconfined"}, {"type": "Unconfined"}),
        ("localhost/", None, None, None),
        ("other", None, None, None),
    ],
)
def test_an_apparmor_annotation_sets_the_profile_of_a_container(annotation, pod, container, after):
    given = {f"metadata.annotations.{(APP_ARMOR + 'c').replace('.', '|')}": annotation}
    for path, profile in (("spec.securityContext", pod), ("spec.containers.0.securityContext", container)):
        given |= {path: {"appArmorProfile": profile}} if profile else {}
    assert (made(given)["spec"]["containers"][0].get("securityContext") or {}).get("appArmorProfile") == after


@pytest.mark.parametrize(
    ("annotations", "errors"),
    [
        ({COST: "-7"}, []),
        ({COST: "07"}, [f'@[{COST}]: Invalid value: "07": must be a 32bit integer']),
        ({COST: "2147483648"}, [f'@[{COST}]: Invalid value: "2147483648": must be a 32bit integer']),
        ({MIRROR: "x"}, [f'@[{MIRROR}]: Invalid value: "x": must set spec.nodeName if mirror pod annotation is set']),
        ({f"{APP_ARMOR}other": "x"}, [
            f'@[{APP_ARMOR}other]: Invalid value: "other": container not found',
            f'@[{APP_ARMOR}other]: Invalid value: "x": invalid AppArmor profile name: "x"',
        ]),
        ({SECCOMP_POD: "x"}, [f'@.{SECCOMP_POD}: Invalid value: "x": must be a valid seccomp profile']),
        ({f"{SECCOMP}c": "localhost/../x"}, [f"@.{SECCOMP}c: Invalid value: \"../x\": must not contain '..'"]),
    ],
)  # fmt: skip
def test_annotations_that_mean_something(annotations, errors):
    assert told(validate_create(PODS, made({"metadata.annotations": annotations}))) == errors


@pytest.mark.parametrize(
    ("annotation", "field", "profile", "wrong"),
    [
        (f"{APP_ARMOR}c", "appArmorProfile", {"type": "Unconfined"}, "type: Forbidden: apparmor type"),
        (
            f"{APP_ARMOR}c",
            "appArmorProfile",
            {"type": "Localhost", "localhostProfile": "b"},
            "localhostProfile: Forbidden: apparmor profile",
        ),
        (f"{SECCOMP}c", "seccompProfile", {"type": "RuntimeDefault"}, "type: Forbidden: seccomp type"),
        (f"{SECCOMP}c", "seccompProfile", LOCAL, None),
    ],
)
def test_an_annotation_must_match_its_field(annotation, field, profile, wrong):
    pod = made({"metadata.annotations": {annotation: "localhost/a"}, "spec.containers.0.securityContext": {field: profile}})
    path = f"spec.containers[0].securityContext.{field}."
    assert told(validate_create(PODS, pod)) == ([f"{path}{wrong} in annotation and field must match"] if wrong else [])


def test_some_annotations_are_immutable():
    confined = f"{APP_ARMOR}c"
    old = made({"metadata.annotations": {confined: "unconfined", COST: "1"}})
    new = changed(old, {"metadata.annotations": {COST: "2", MIRROR: "x"}, "spec.nodeName": "n"})
    words = [
        f"@[{confined}]: Forbidden: may not remove or update AppArmor annotations",
        f"@[{MIRROR}]: Forbidden: may not add mirror pod annotation",
    ]
    assert told(validate_update(PODS, new, old))[:2] == told(validate_status(PODS, new, old))[:2] == words
    assert validate_update(PODS, changed(old, {"metadata.annotations.a": "b"}), old) == []


def test_a_status_keeps_what_it_was_about():
    conditions = [{"type": kind, "observedGeneration": i + 1} for i, kind in enumerate("aab")]
    old = changed(POD, {"status": {"observedGeneration": 3, "conditions": conditions}})
    new = changed(POD, {"status": {"conditions": [{"type": kind} for kind in "baaac"]}})
    rest.prepare_update(PODS, new, old, "status")
    assert new["status"]["observedGeneration"] == 3
    assert [c.get("observedGeneration") for c in new["status"]["conditions"]] == [3, 1, 2, None, None]


def test_who_writes_a_status_is_told_of_addresses_in_it():
    pod = {"status": {"podIPs": [{"ip": "10.0.0.1"}, {"ip": "fd00:0::1"}], "hostIPs": [{"ip": "FD00::1"}]}}
    assert [text.partition(":")[0] for text in of_status(PODS, pod)] == ["status.podIPs[1].ip", "status.hostIPs[0].ip"]
    service = {"status": {"loadBalancer": {"ingress": [{"hostname": "a"}, {"ip": "fd00:0::1"}]}}}
    assert [text.partition(":")[0] for text in of_status(resource("", "services"), service)] == ["status.loadBalancer.ingress[1]"]
    assert of_status(resource("", "nodes"), {"status": {}}) == []

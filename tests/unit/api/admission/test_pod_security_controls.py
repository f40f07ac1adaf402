"""Every control of the Pod Security Standards, in every version and every kind of container: a pod that passes, and one that fails."""

import pytest

from moorings_core.kubernetes.api.admission.pod_security import checks
from moorings_core.kubernetes.api.admission.pod_security.levels import Level

SECURE = {
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "runAsNonRoot": True,
    "seccompProfile": {"type": "RuntimeDefault"},
}
LISTS = ("containers", "initContainers", "ephemeralContainers")
OF_CONTEXTS = [
    ("baseline", 0, {"privileged": True}),
    ("baseline", 0, {"capabilities": {"drop": ["ALL"], "add": ["SYS_ADMIN"]}}),
    ("baseline", 0, {"appArmorProfile": {"type": "Unconfined"}}),
    *(("baseline", 0, {"seLinuxOptions": {field: "spc_t"}}) for field in ("type", "user", "role")),
    ("baseline", 0, {"procMount": "Unmasked"}),
    ("baseline", 0, {"windowsOptions": {"hostProcess": True}}),
    ("baseline", 19, {"seccompProfile": {"type": "Unconfined"}}),
    ("restricted", 0, {"runAsNonRoot": False}),
    ("restricted", 8, {"allowPrivilegeEscalation": True}),
    ("restricted", 19, {"seccompProfile": None}),
    ("restricted", 22, {"capabilities": {}}),
    ("restricted", 22, {"capabilities": {"drop": ["ALL"], "add": ["CHOWN"]}}),
    ("restricted", 23, {"runAsUser": 0}),
]
OF_CONTAINERS = [
    *((level, since, {"securityContext": SECURE | fields}) for level, since, fields in OF_CONTEXTS),
    ("baseline", 0, {"ports": [{"containerPort": 80, "hostPort": 80}]}),
    *(("baseline", 34, {f"{kind}Probe": {"tcpSocket": {"host": "a"}}}) for kind in ("liveness", "readiness", "startup")),
    *(("baseline", 34, {"lifecycle": {hook: {"httpGet": {"host": "a"}}}}) for hook in ("postStart", "preStop")),
]
OF_PODS = [
    *(("baseline", 0, {field: True}) for field in ("hostNetwork", "hostPID", "hostIPC")),
    ("baseline", 0, {"volumes": [{"name": "v", "hostPath": {"path": "/"}}]}),
    ("baseline", 0, {"securityContext": {"sysctls": [{"name": "kernel.msgmax", "value": "1"}]}}),
    ("baseline", 0, {"securityContext": {"appArmorProfile": {"type": "Unconfined"}}}),
    ("baseline", 0, {"securityContext": {"seLinuxOptions": {"type": "spc_t"}}}),
    ("baseline", 0, {"securityContext": {"windowsOptions": {"hostProcess": True}}}),
    ("baseline", 19, {"securityContext": {"seccompProfile": {"type": "Unconfined"}}}),
    ("restricted", 0, {"volumes": [{"name": "v", "nfs": {"server": "a", "path": "/"}}]}),
    ("restricted", 0, {"securityContext": {"runAsNonRoot": False}}),
    ("restricted", 23, {"securityContext": {"runAsUser": 0}}),
]
GOOD = {"name": "c", "image": "i", "securityContext": SECURE}
VERSIONS = range(checks.NEWEST + 1)


def refusals(spec):
    levels = (Level(name, minor) for name in ("privileged", "baseline", "restricted") for minor in VERSIONS)
    return {level for level in levels if checks.evaluate(level, {}, {"containers": [GOOD], **spec}).reason}


def from_on(level, since):
    return {Level(name, minor) for name in {level, "restricted"} for minor in VERSIONS[since:]}


@pytest.mark.security(9)
def test_a_restricted_pod_passes_every_level_in_every_version():
    assert refusals(dict.fromkeys(LISTS, (GOOD,))) == set()


@pytest.mark.security(9)
@pytest.mark.parametrize(("level", "since", "fields"), OF_CONTAINERS, ids=range(len(OF_CONTAINERS)))
def test_a_container_s_field_is_refused_from_its_level_and_version_on(level, since, fields):
    assert [refusals({kind: [GOOD | fields | {"name": "other"}]}) for kind in LISTS] == [from_on(level, since)] * len(LISTS)


@pytest.mark.security(9)
@pytest.mark.parametrize(("level", "since", "fields"), OF_PODS, ids=range(len(OF_PODS)))
def test_a_pod_s_field_is_refused_from_its_level_and_version_on(level, since, fields):
    assert refusals(fields) == from_on(level, since)

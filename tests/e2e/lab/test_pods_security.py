"""Security contexts: users, capabilities, seccomp, privileged containers, sysctls."""

import pytest

from moorings_core.kubernetes.kubelet.unsupported_features import has_apparmor

from .pods_support import container, pod, room

pytestmark = pytest.mark.lab
STATUS = "grep -E '^(NoNewPrivs|Seccomp|CapEff|CapBnd|Uid|Gid|Groups):' /proc/1/status"


BELOW = {"name": "shared", "mountPath": "/shared", "readOnly": True, "recursiveReadOnly": "Enabled"}


def secured(name, *, spec=None, **context):
    return pod(name, container(securityContext=context), **({"securityContext": spec} if spec else {}))


@pytest.fixture(scope="module")
def pods(lab):
    volume = {"volumes": [{"name": "shared", "emptyDir": {}}]}
    group = container(volumeMounts=[{"name": "shared", "mountPath": "/shared"}])
    with room(lab) as made:
        made.apply({"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": made.namespace}, "handler": "other"})
        made.apply(
            secured("plain"),
            secured("user", runAsUser=1234, runAsGroup=2345),
            pod("group", group, securityContext={"runAsUser": 1000, "fsGroup": 4321, "supplementalGroups": [555]}, **volume),
            secured("root-refused", runAsNonRoot=True),
            secured("dropped", capabilities={"drop": ["ALL"]}),
            secured("added", capabilities={"add": ["SYS_TIME"], "drop": ["CHOWN"]}),
            secured("read-only", readOnlyRootFilesystem=True),
            secured("no-more", allowPrivilegeEscalation=False),
            secured("privileged", privileged=True),
            secured("confined", seccompProfile={"type": "RuntimeDefault"}),
            secured("unconfined", seccompProfile={"type": "Unconfined"}),
            secured("sysctl", spec={"sysctls": [{"name": "net.ipv4.ip_unprivileged_port_start", "value": "81"}]}),
            secured("unsafe", spec={"sysctls": [{"name": "kernel.msgmax", "value": "1000000"}]}),
            pod("together", container(), shareProcessNamespace=True),
            pod("users", container(), hostUsers=False),
            pod("classed", runtimeClassName=made.namespace),
            secured("strict", spec={"supplementalGroupsPolicy": "Strict"}),
            secured("profiled", appArmorProfile={"type": "Localhost", "localhostProfile": "none-such"}),
            pod("below", container(volumeMounts=[BELOW]), **volume),
        )
        made.ready("plain", "user", "group", "dropped", "added", "read-only", "no-more", "privileged")
        made.ready("confined", "unconfined", "sysctl", "together")
        yield made
        made.kubectl("delete", "runtimeclass", made.namespace)


@pytest.fixture
def status(pods):
    def read(name):
        return {line.split(":")[0]: line.split()[1:] for line in pods.sh(name, STATUS).splitlines()}

    return read


def test_user_and_groups_are_the_ones_that_were_asked_for(pods, status):
    assert pods.sh("user", "id -u; id -g").split() == ["1234", "2345"]
    assert {"4321", "555"} <= set(status("group")["Groups"])
    assert pods.sh("group", "touch /shared/x; stat -c %g /shared/x; stat -c %a /shared").split() == ["4321", "2777"]


def test_run_as_non_root_refuses_an_image_that_runs_as_root(pods):
    found = pods.waiting("root-refused", "CreateContainerConfigError")
    assert "runAsNonRoot and image will run as root" in found["state"]["waiting"]["message"]


@pytest.mark.security(10)
def test_capabilities_are_dropped_and_added(pods, status):
    assert status("dropped")["CapEff"] == ["0000000000000000"]
    effective = int(status("added")["CapEff"][0], 16)
    assert effective >> 25 & 1
    assert not effective & 1
    assert not int(status("plain")["CapEff"][0], 16) >> 25 & 1
    assert "not permitted" in pods.sh("dropped", "chown 1 /bin", check=False)


def test_a_read_only_root_cannot_be_written(pods):
    assert "Read-only" in pods.sh("read-only", "touch /x", check=False)


@pytest.mark.security(10)
def test_privilege_escalation_can_be_forbidden(pods, status):
    assert status("no-more")["NoNewPrivs"] == ["1"]
    assert status("plain")["NoNewPrivs"] == ["0"]


def test_a_privileged_container_has_the_nodes_permissions(pods, status):
    assert "permission denied" in pods.sh("plain", "mkdir -p /mnt; mount -t tmpfs none /mnt", check=False)
    assert pods.sh("privileged", "mkdir -p /mnt; mount -t tmpfs none /mnt && echo yes") == "yes"
    assert status("privileged")["Seccomp"] == ["0"]


@pytest.mark.security(10)
def test_seccomp_filters_as_the_runtime_does_where_asked(pods, status):
    assert status("confined")["Seccomp"] == ["2"]
    assert status("unconfined")["Seccomp"] == status("plain")["Seccomp"] == ["0"]
    assert "not permitted" in pods.sh("confined", "unshare -U true", check=False)


def test_the_process_of_a_sandbox_is_filtered_whatever_its_containers_may(pods, status):
    assert "sleep" in pods.sh("together", "cat /proc/1/cmdline"), "the first process of all is the sandbox's"
    assert status("together")["Seccomp"] == ["2"]
    assert pods.sh("together", "grep Seccomp: /proc/self/status").split() == ["Seccomp:", "0"]


def test_sysctls_are_set_for_the_pod_alone(pods):
    file = "/proc/sys/net/ipv4/ip_unprivileged_port_start"
    assert pods.sh("sysctl", f"cat {file}") == "81"
    assert pods.sh("plain", f"cat {file}") != "81"


def test_a_pod_with_a_sysctl_that_could_harm_others_is_refused(pods):
    status = pods.phase("unsafe", "Failed")["status"]
    assert (status["reason"], "not allowlisted" in status["message"]) == ("SysctlForbidden", True)


@pytest.mark.security(11)
def test_user_namespaces_are_refused_rather_than_ignored(pods):
    text = pods.lab.wait_for("a refusal", lambda: pods.events("users", "FailedCreatePodSandBox"))
    assert "user namespaces" in text[0]
    assert pods.get("users")["status"]["phase"] == "Pending"


def test_a_pod_is_refused_that_asks_for_more_confinement_than_the_node_has(pods):
    assert pods.phase("strict", "Failed")["status"]["reason"] == "SupplementalGroupsPolicyNotSupported"
    if not has_apparmor():
        assert pods.phase("profiled", "Failed")["status"]["reason"] == "AppArmor"
    found = pods.waiting("below", "CreateContainerConfigError")
    assert "not supported by the runtime" in found["state"]["waiting"]["message"]


def test_the_runtime_is_asked_for_the_handler_of_the_pods_class(pods):
    text = pods.lab.wait_for("a refusal", lambda: pods.events("classed", "FailedCreatePodSandBox"))
    assert 'no runtime for "other" is configured' in text[0]

"""Settings of pods: those that a node can't honour are refused in the kubelet's words, those that it can reach the runtime."""

import os
import stat

import pytest

from moorings_core.kubernetes.kubelet.container_spec import security
from moorings_core.kubernetes.kubelet.dns_config import HostnameError, hosts_file, kernel_hostname
from moorings_core.kubernetes.kubelet.env_file_parser import value_of
from moorings_core.kubernetes.kubelet.environment import MissingSource, environment
from moorings_core.kubernetes.kubelet.unsupported_features import NotSupported, unsupported
from moorings_core.kubernetes.kubelet.volumes import env_file_reader, fs_group
from moorings_core.kubernetes.kubelet.volumes.volume_manager import container_mounts
from moorings_core.ports.runtime import Features, ImageInfo

from .builders import container, pod

CONFINED = {"appArmorProfile": {"type": "Localhost", "localhostProfile": "mine"}}
STRICT = {"supplementalGroupsPolicy": "Strict", "supplementalGroups": [7]}


def windows_label():
    found = pod()
    found["metadata"]["labels"] = {"kubernetes.io/os": "windows"}
    return found


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        (pod(securityContext=CONFINED), ("AppArmor", "Cannot enforce AppArmor: AppArmor is not enabled on the host")),
        (pod(container(securityContext=CONFINED)), ("AppArmor", "Cannot enforce AppArmor: AppArmor is not enabled on the host")),
        (pod(securityContext={"appArmorProfile": {"type": "Unconfined"}}), None),
        (
            pod(securityContext=STRICT),
            ("SupplementalGroupsPolicyNotSupported", "SupplementalGroupsPolicy=Strict is not supported in this node"),
        ),
        (pod(securityContext={"supplementalGroupsPolicy": "Merge"}), None),
        (pod(os={"name": "windows"}), ("PodOSNotSupported", "Failed to admit pod as the OS field doesn't match node OS")),
        (
            windows_label(),
            ("PodOSSelectorNodeLabelDoesNotMatch", "Failed to admit pod as the `kubernetes.io/os` label doesn't match node label"),
        ),
        (pod(os={"name": "linux"}), None),
    ],
)
def test_unsupported_settings_are_rejected(given, expected):
    assert unsupported(given, Features(), apparmor=False) == expected


def test_supported_settings_are_sent_to_the_runtime():
    able = Features(strict_groups=True)
    selinux = {"seLinuxOptions": {"level": "s0:c1,c2"}}
    given = pod(container(securityContext=CONFINED), securityContext=STRICT | selinux)
    assert unsupported(given, able, apparmor=True) is None
    found = security(given, given["spec"]["containers"][0], ImageInfo("i", (), 0, ""))
    assert (found.apparmor, found.strict_groups, found.groups, found.selinux) == ("mine", True, (7,), ("", "", "", "s0:c1,c2"))


@pytest.mark.parametrize(("mode", "able", "expected"), [("Disabled", True, False), ("IfPossible", False, False), ("Enabled", True, True)])
def test_mounts_are_read_only_with_all_below_where_the_runtime_can(tmp_path, mode, able, expected):
    mount = {"name": "v", "mountPath": "/v", "readOnly": True, "recursiveReadOnly": mode}
    [found], _ = container_mounts(container(volumeMounts=[mount]), {"v": str(tmp_path)}, {}, recursive=able)
    assert found.recursive is expected


def test_a_mount_that_must_be_read_only_with_all_below_is_refused_where_the_runtime_cannot(tmp_path):
    mount = {"name": "v", "mountPath": "/v", "readOnly": True, "recursiveReadOnly": "Enabled"}
    with pytest.raises(NotSupported, match='volume "v" requested recursive read-only mode, but it is not supported by the runtime'):
        container_mounts(container(volumeMounts=[mount]), {"v": str(tmp_path)}, {})


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({}, "p"),
        ({"hostname": "h", "subdomain": "s"}, "h"),
        ({"hostname": "h", "subdomain": "s", "setHostnameAsFQDN": True}, "h.s.n.svc.cluster.local"),
        ({"setHostnameAsFQDN": True}, "p"),
        ({"hostnameOverride": "own.example.org", "subdomain": "s"}, "own.example.org"),
    ],
)
def test_a_pod_has_the_host_name_that_it_asks_for(spec, expected):
    assert kernel_hostname(pod(**spec), "cluster.local") == expected
    assert expected in hosts_file(pod(**spec), ["10.0.0.1"], "cluster.local").split()


def test_a_host_name_that_no_kernel_takes_is_refused():
    with pytest.raises(HostnameError, match=r"FQDN p\.s+\.n\.svc\.cluster\.local is too long \(64 characters is the max, 8\d char"):
        kernel_hostname(pod(subdomain="s" * 60, setHostnameAsFQDN=True), "cluster.local")


FILE = "# made by init\n\n  A='1'\nB='two\nlines' # and a comment\nEMPTY= 'x'\nC='#'"


@pytest.mark.parametrize(("key", "value"), [("A", "1"), ("B", "two\nlines"), ("EMPTY", ""), ("C", "#"), ("none", "")])
def test_an_env_file_sets_variables(key, value):
    assert value_of(FILE, key) == value


@pytest.mark.parametrize("text", ["A", "A=1", "A = '1'", "='1'", "A='1", "A='1' 2"])
def test_an_invalid_env_file_is_an_error(text):
    with pytest.raises(ValueError, match="line 2"):
        value_of(f"B='1'\n{text}\n", "A")


class TestVariablesFromFiles:
    def given(self, path="env", **more):
        reference = {"volumeName": "v", "path": path, "key": "A", **more}
        return container(env=[{"name": "X", "valueFrom": {"fileKeyRef": reference}}])

    def variables(self, directory, given):
        return environment(given, pod(given), lambda *_: None, {}, {}, env_file_reader.read(given, {"v": str(directory)}))

    def test_a_container_has_them(self, tmp_path):
        (tmp_path / "env").write_text("A='1'")
        assert self.variables(tmp_path, self.given()) == {"X": "1"}

    def test_one_that_is_not_there_is_left_out_only_where_it_may(self, tmp_path):
        (tmp_path / "env").write_text("B='1'")
        assert self.variables(tmp_path, self.given(optional=True)) == {}
        with pytest.raises(MissingSource, match='environment variable key "A" not found in file "env"'):
            self.variables(tmp_path, self.given())

    @pytest.mark.security(16)
    def test_no_link_leads_out_of_the_volume_and_nothing_is_made(self, tmp_path):
        volume = tmp_path / "volume"
        volume.mkdir()
        (tmp_path / "secret").write_text("A='stolen'")
        (volume / "env").symlink_to(tmp_path / "secret")
        os.mkfifo(volume / "pipe")
        for path in ("env", "pipe", "../secret", "none"):
            with pytest.raises(MissingSource, match="couldn't parse env file"):
                self.variables(volume, self.given(path))
        assert {path.name for path in volume.iterdir()} == {"env", "pipe"}


@pytest.mark.skipif(os.geteuid() != 0, reason="only root gives files away")
def test_fs_group_applies_to_the_whole_volume_and_nothing_outside(tmp_path):
    volume, outside = tmp_path / "volume", tmp_path / "outside"
    (volume / "deep").mkdir(parents=True)
    for file in (volume / "deep" / "file", outside):
        file.touch(0o600)
    (volume / "link").symlink_to(outside)
    fs_group.give(volume, 4711)
    modes = {p: (p.lstat().st_gid, oct(stat.S_IMODE(p.stat().st_mode))) for p in (volume, volume / "deep", volume / "deep" / "file")}
    assert set(modes.values()) == {(4711, "0o2775"), (4711, "0o660")}
    assert (outside.stat().st_gid, stat.S_IMODE(outside.stat().st_mode)) == (0, 0o600)
    (volume / "late").touch(0o600)
    fs_group.give(volume, 4711, "OnRootMismatch")
    assert stat.S_IMODE((volume / "late").stat().st_mode) == 0o600, "its root says that all is done"
    fs_group.give(volume, 4711)
    assert stat.S_IMODE((volume / "late").stat().st_mode) == 0o660

"""CDI devices on runtimes with and without CDI."""

import json

import pytest
import yaml

from moorings_core.kubernetes.cri.messages import container_config, has_cdi
from moorings_core.kubernetes.kubelet.dra import cdi_specs
from moorings_core.kubernetes.kubelet.dra.cdi_edits import with_cdi_devices, with_edits
from moorings_core.kubernetes.kubelet.dra.cdi_specs import CdiError
from moorings_core.ports.runtime import ContainerSpec, Features, MountSpec

A, B = "example.org/gpu=a", "example.org/gpu=b"
SPEC = ContainerSpec("main", 0, "image", (), (), "", (("OWN", "1"), ("GPU", "own")), (MountSpec("/own", "/lib/gpu"),), {}, {}, "log")


def write(file, common=None, **devices):
    file.parent.mkdir(exist_ok=True)
    listed = [{"name": name, "containerEdits": edits} for name, edits in devices.items()]
    spec = {"cdiVersion": "0.7.0", "kind": "example.org/gpu", "devices": listed, "containerEdits": common or {}}
    file.write_text(json.dumps(spec) if file.suffix == ".json" else yaml.safe_dump(spec))


def mount(*options, **more):
    return {"mounts": [{"hostPath": "/", "containerPath": "/lib/gpu", "options": list(options), **more}]}


@pytest.mark.parametrize("name", ["gpu.json", "gpu.yaml"])
def test_edits_become_variables_mounts_devices_and_groups(tmp_path, name):
    nodes = [{"path": "/dev/gpu0", "hostPath": "/dev/null", "type": "c", "major": 1, "minor": 3}, {"path": "/dev/zero", "permissions": "r"}]
    common = {"env": ["GPU=common", "ALL=x=y"], **mount("ro", "bind")}
    write(tmp_path / name, common, a={"env": ["GPU=a"], "deviceNodes": nodes}, b={"additionalGids": [0, 44]}, c={"env": ["C=1"]})
    found = with_edits(SPEC, [A, B], [tmp_path])
    assert dict(found.environment) == {"OWN": "1", "GPU": "a", "ALL": "x=y"}
    assert found.mounts == (MountSpec("/", "/lib/gpu", read_only=True),) and found.security.groups == (44,)
    devices = [(each.host_path, each.container_path, each.permissions) for each in container_config(found).devices]
    assert devices == [("/dev/null", "/dev/gpu0", "mrw"), ("/dev/zero", "/dev/zero", "r")]


@pytest.mark.parametrize(
    ("edits", "said"),
    [
        ({"hooks": [{"hookName": "createContainer", "path": "/bin/true"}]}, "its edit hooks needs a container runtime with CDI"),
        ({"netDevices": [{"hostInterfaceName": "a", "name": "b"}]}, "its edit netDevices needs"),
        (mount(type="tmpfs"), "is not a bind mount"),
        (mount("bind", "nosuid"), "the option nosuid"),
        (mount("bind", hostPath="/is/not/there"), "No such file"),
        (mount("bind", containerPath="relative"), "no absolute path"),
        ({"deviceNodes": [{"path": "/dev/null", "major": 1, "minor": 5}]}, "another minor than /dev/null"),
        ({"deviceNodes": [{"path": "/dev/null", "permissions": "none"}]}, "the permissions 'none'"),
        ({"deviceNodes": [{"path": "/"}]}, "not a character or block device"),
        ({"env": ["NAME"]}, "is not NAME=VALUE"),
        ({"additionalGids": ["video"]}, "invalid edits"),
        (["env"], "invalid edits"),
    ],
)
def test_an_edit_that_cri_cannot_express_is_an_error(tmp_path, edits, said):
    write(tmp_path / "gpu.json", a=edits)
    with pytest.raises(CdiError) as raised:
        with_edits(SPEC, [A], [tmp_path])
    assert A in str(raised.value) and said in str(raised.value)


def test_a_later_directory_wins_and_bad_files_hide_only_their_own_devices(tmp_path):
    directories = [tmp_path / "etc", tmp_path / "none", tmp_path / "run"]
    write(tmp_path / "etc" / "gpu.json", a={"env": ["GPU=etc"]})
    write(tmp_path / "run" / "gpu.json", a={"env": ["GPU=run"]})
    (tmp_path / "run" / "bad.yaml").write_text("[")
    assert dict(with_edits(SPEC, [A], directories).environment)["GPU"] == "run"
    with pytest.raises(CdiError, match=rf"unresolvable CDI devices {B}: .*bad\.yaml"):
        with_edits(SPEC, [A, B], directories)
    write(tmp_path / "run" / "again.json", a={})
    with pytest.raises(CdiError, match="defined twice"):
        with_edits(SPEC, [A], directories)


@pytest.mark.parametrize("cdi", [True, False])
async def test_a_runtime_gets_the_names_or_the_edits(tmp_path, monkeypatch, cdi):
    class Runtime:
        async def features(self):
            return Features(cdi=cdi)

    monkeypatch.setattr(cdi_specs, "DIRECTORIES", [tmp_path])
    write(tmp_path / "gpu.json", a={"env": ["GPU=a"]})
    config = container_config(await with_cdi_devices(SPEC, (A,), Runtime()))
    assert ([device.name for device in config.CDI_devices], {each.key: each.value for each in config.envs}["GPU"]) == (
        ([A], "own") if cdi else ([], "a")
    )


@pytest.mark.parametrize(
    ("name", "version", "configuration", "expected"),
    [
        ("containerd", "1.6.20~ds1", {}, False),
        ("containerd", "v1.7.1", {"enableCDI": True}, False),
        ("containerd", "v1.7.36", {"enableCDI": False}, False),
        ("containerd", "v1.7.36", {"enableCDI": True}, True),
        ("containerd", "v2.1.0", {"enableCDI": False}, False),
        ("containerd", "v2.4.3", {}, True),
        ("another", "9.0.0", {}, False),
    ],
)
def test_only_runtimes_that_are_known_to_have_cdi_are_trusted_with_it(name, version, configuration, expected):
    assert has_cdi(name, version, json.dumps(configuration)) is expected

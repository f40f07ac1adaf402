from pathlib import Path

import pytest
import yaml

from moorings_core.clusters.apply import change_plan
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile, completed
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.config import ConfigError, load_text
from moorings_core.config.validation import validate
from moorings_core.ports.provisioning import ClusterSettings

SERVER = "{address: a, roles: [server]}"
GCE = "cloud: {backend: gce, parameters: {project: my-project, region: europe-west4}}\n"
MAIN = "{name: main, roles: [server]}"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("machines: {hosts: [{address: a}]}", "expected 1, 3 or 5 machines with `roles: .server.`.*got 0"),
        (f"machines: {{hosts: [{SERVER}, {{address: a}}]}}", r"hosts\[1\].address: a is given twice"),
        ("machines: {hosts: [{address: -oProxyCommand=x}]}", "expected an IP address, a host name or an SSH alias"),
        ("machines: {hosts: [{address: me@a}]}", "user and port go in machines.ssh"),
        ("machines: {hosts: [{name: a}]}", "expected a field address"),
        ("machines: {hosts: [{address: a, taints: [gpu]}]}", "expected a taint"),
        ("machines: {hosts: [{address: a, labels: {a b: c}}]}", "not a valid label"),
        ("machines: {hosts: [{address: a, nodeIP: [10.0.0.1, 10.0.0.2]}]}", "one of each family"),
        (f"machines: {{hosts: [{SERVER}], allowFrom: [10.0.0.0/8]}}", "applies only to pools"),
        (f"machines: {{hosts: [{SERVER}], pools: [{MAIN}]}}", "either hosts or pools"),
        (f"machines: {{pools: [{MAIN}]}}", "the cloud 'none' creates no machines"),
        (GCE + "machines: {pools: [{name: main, roles: [server], spot: true}]}", "can't be spot"),
        (GCE + f"machines: {{pools: [{MAIN}, {{name: {'n' * 45}}}]}}", "more than 52 characters"),
        (GCE + f"machines: {{pools: [{MAIN}, {{name: web, diskSize: 50}}]}}", "such as 50Gi"),
        (GCE + f"machines: {{pools: [{MAIN}, {{name: web, count: 300}}]}}", "has room for 256 nodes"),
        (GCE + f"machines: {{pools: [{MAIN}, {{name: web, count: 500}}]}}", "at most 500 machines"),
        (GCE + f"machines: {{pools: [{MAIN}], parameters: {{colour: red}}}}", "machines.parameters.colour: no such parameter"),
    ],
)
def test_errors_name_the_field_and_what_is_expected(text, message):
    with pytest.raises(ConfigError, match=message):
        validate(text, "cluster.yaml", is_on_server=False)


def test_a_file_without_machines_is_refused():
    with pytest.raises(Refused, match="has no machines"):
        ClusterFile.load(Path("cluster.yaml"), "")


def test_paths_start_at_the_file_and_a_lab_section_is_dropped():
    file = ClusterFile.load(Path("/srv/shop/metal.yaml"), f"lab: {{}}\nmachines: {{hosts: [{SERVER}], ssh: {{identityFile: keys/id}}}}")
    assert file.ssh.identity_file == "/srv/shop/keys/id"
    assert load_text(file.text).server.pod_security.enforce == "baseline"


def test_three_servers_get_an_etcd_unless_the_file_names_one():
    hosts = yaml.safe_dump({"machines": {"hosts": [{"address": name, "roles": ["server"]} for name in "abc"]}})
    addresses = ["10.0.0.2", "10.0.0.1", "2001:db8::3"]
    store = load_text(completed(ClusterFile.load(Path("f"), hosts), addresses, ClusterSettings())).server.store
    assert store.backend == "etcd"
    assert store.parameters["endpoints"] == ["https://10.0.0.1:2379", "https://10.0.0.2:2379", "https://[2001:db8::3]:2379"]
    own = hosts + "server: {store: {backend: etcd, parameters: {endpoints: ['https://192.0.2.5:2379']}}}"
    assert completed(ClusterFile.load(Path("f"), own), addresses, ClusterSettings()) == own


def test_the_provisioners_settings_are_defaults():
    file = ClusterFile.load(Path("f"), GCE + f"storage: [{{name: pd, backend: gce}}, {{name: local}}]\nmachines: {{pools: [{MAIN}]}}")
    config = load_text(completed(file, [], ClusterSettings({"network": "shop", "project": "other"}, {"project": "my-project"})))
    assert config.cloud.parameters == {"network": "shop", "project": "my-project", "region": "europe-west4"}
    assert [entry.parameters for entry in config.storage] == [{"project": "my-project"}, {}]


def test_machines_are_no_setting_of_a_running_cluster():
    assert change_plan.plan(load_text(""), load_text(f"machines: {{hosts: [{SERVER}]}}"), "", ()) == []

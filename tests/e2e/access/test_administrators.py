"""Permissions in a new cluster and in one of an earlier release: administrators, the API server, readers of ConfigMaps."""

from __future__ import annotations

import json

import pytest
import yaml

BGP = {"asn": 64512, "peers": [{"address": "192.0.2.1", "asn": 64513, "password": "spring-tide"}]}
NETWORK = {"backend": "routed", "parameters": {"bgp": BGP}}
KEY = "network.parameters.bgp.peers.192.0.2.1.password"


def test_administrators_are_authorized_by_a_binding_and_old_kubeconfigs_work(own_server):
    own_server.start()
    assert "kubeadm:cluster-admins" in own_server.kubectl("auth", "whoami", "-o", "json").stdout
    assert own_server.kubectl("auth", "can-i", "*", "*").stdout.strip() == "yes"
    earlier = own_server.with_certificate("earlier", "system:masters")
    agents = own_server.with_certificate("kube-apiserver-kubelet-client")
    assert own_server.kubectl("auth", "can-i", "create", "nodes", "--subresource=proxy", config=agents).stdout.strip() == "yes"
    assert own_server.kubectl("auth", "can-i", "get", "secrets", config=agents, check=False).stdout.strip() == "no"
    own_server.kubectl("delete", "clusterrolebinding", "kubeadm:cluster-admins", config=earlier)
    assert "forbidden" in own_server.kubectl("get", "secrets", check=False).stderr
    own_server.stop()
    own_server.launch_again()
    own_server.wait_for("a start puts the binding back", lambda: own_server.kubectl("get", "secrets", check=False).returncode == 0)


def cluster_file(server):
    return server.get("configmap", "moorings", "-n", "kube-system")["data"]["cluster.yaml"]


@pytest.mark.security(17)
def test_nodes_but_not_viewers_read_the_cluster_file_s_passwords(own_server):
    own_server.more = {"network": NETWORK}
    own_server.start(run=["api", "controllers"])
    assert "spring-tide" not in cluster_file(own_server)
    viewer, node = own_server.with_certificate("ann", "viewers"), own_server.with_certificate("system:node:n1", "system:nodes")
    own_server.kubectl("create", "clusterrolebinding", "viewers", "--clusterrole=view", "--group=viewers")
    config_map = ("get", "configmap", "moorings", "-n", "kube-system", "-o", "yaml")
    seen = own_server.wait_for("the role is put together", lambda: own_server.kubectl(*config_map, config=viewer, check=False).stdout)
    assert "192.0.2.1" in seen and "spring-tide" not in seen
    secret = ("get", "secret", "moorings", "-n", "kube-system", "-o", "json")
    assert "forbidden" in own_server.kubectl(*secret, config=viewer, check=False).stderr
    assert list(json.loads(own_server.kubectl(*secret, config=node).stdout)["data"]) == [KEY]


def test_passwords_move_to_the_secret_whatever_the_nodes_declare(own_server):
    own_server.start()
    own_server.apply({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n1"}})
    text = {"data": {"cluster.yaml": yaml.safe_dump({"network": NETWORK})}}
    own_server.kubectl("patch", "configmap", "moorings", "-n", "kube-system", "--type=merge", "-p", json.dumps(text))
    own_server.wait_for("the ConfigMap has none", lambda: "spring-tide" not in cluster_file(own_server))
    assert list(own_server.get("secret", "moorings", "-n", "kube-system")["data"]) == [KEY]


def test_writing_configmaps_does_not_allow_changing_the_store(own_server):
    own_server.start()
    words = ("--verb=get,create,update,patch,delete", "--resource=configmaps", "-n", "kube-system")
    own_server.kubectl("create", "role", "leader", *words)
    own_server.kubectl("create", "rolebinding", "leader", "--role=leader", "--user=ann", "-n", "kube-system")
    ann = own_server.with_certificate("ann")
    patch = json.dumps({"data": {"cluster.yaml": "server: {store: {backend: memory}}"}})
    refused = own_server.kubectl("patch", "configmap", "moorings", "-n", "kube-system", "-p", patch, config=ann, check=False)
    assert "requires the verb escalate on clusterroles" in refused.stderr
    assert "forbidden" in own_server.kubectl("delete", "configmap", "moorings", "-n", "kube-system", config=ann, check=False).stderr
    own_server.kubectl("label", "configmap", "moorings", "a=b", "-n", "kube-system", config=ann)
    own_server.kubectl("create", "configmap", "own", "--from-literal=a=b", "-n", "kube-system", config=ann)

"""The addon of docs/guides/extending.md in a lab: a component on every node and one beside the API server, added to a cluster that runs."""

import os

import pytest

from tests.support.packages import install_example_addon

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]
FILE = "lab: {nodes: [{name: server, roles: [server]}, {count: 2}]}\n"
ADDON = "addons: [{name: uname, backend: kernels, parameters: {configMap: releases}}]\n"


def test_an_addon_runs_on_nodes_and_beside_the_api_server_until_it_is_removed(make_lab, tmp_path, monkeypatch):
    site, file = tmp_path / "site", tmp_path / "cluster.yaml"
    install_example_addon(site)
    monkeypatch.setenv("PYTHONPATH", str(site))
    lab = make_lab(FILE + ADDON)
    user, kernels = "moorings:addon:uname", dict.fromkeys(("node-1", "node-2"), os.uname().release)
    lab.wait_for("the list of kernels", lambda: lab.get("configmap", "releases", "-n", "kube-public")["data"] == kernels)
    assert allowed(lab, user, "patch", "configmaps") and not allowed(lab, user, "get", "secrets")

    file.write_text(FILE)
    lab.moorings("up", "-f", str(file))
    assert lab.kubectl("get", "clusterroles,clusterrolebindings", "-l", "moorings.dev/addon", "-o", "name").stdout == ""
    assert not allowed(lab, user, "patch", "configmaps")


def allowed(lab, user, verb, resource):
    return lab.kubectl("auth", "can-i", verb, resource, "-n", "kube-public", "--as", user, check=False).stdout.strip() == "yes"

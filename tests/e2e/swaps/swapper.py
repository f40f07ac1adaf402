"""A user who has only the ClusterRole of docs/guides/swaps.md."""

import json

import yaml

from tests.e2e.access.test_backend_swaps import MANIFESTS


def swapper_kubeconfig(lab, directory):
    lab.apply(json.dumps(MANIFESTS["ClusterRole"]))
    lab.kubectl("create", "serviceaccount", "swapper")
    lab.kubectl("create", "clusterrolebinding", "swapper", "--clusterrole=backend-swapper", "--serviceaccount=default:swapper")
    config = yaml.safe_load(lab.kubeconfig.read_text())
    config["users"][0]["user"] = {"token": lab.kubectl("create", "token", "swapper", "--duration=12h").stdout.strip()}
    path = directory / "swapper.kubeconfig"
    path.write_text(yaml.safe_dump(config))
    assert "Forbidden" in lab.kubectl("--kubeconfig", str(path), "get", "nodes", check=False).stderr
    return path

"""A BackendSwap takes the rights of changing the cluster file, and the manifests of docs/guides/swaps.md work as printed."""

import re
from pathlib import Path

import yaml

PAGE = (Path(__file__).parents[3] / "docs/guides/swaps.md").read_text()
MANIFESTS = {tree["kind"]: tree for tree in map(yaml.safe_load, re.findall(r"```yaml\n(.*?)```", PAGE, re.DOTALL))}


def test_a_swap_takes_the_documented_rights(own_server, tmp_path):
    def grant(role):
        own_server.kubectl("apply", "-f", "-", stdin=yaml.safe_dump(role))

    own_server.start()
    own_server.kubectl("create", "clusterrolebinding", "ann", "--clusterrole=backend-swapper", "--user=ann")
    ann = own_server.with_certificate("ann")
    role = MANIFESTS["ClusterRole"]
    swap = tmp_path / "swap.yaml"
    swap.write_text(yaml.safe_dump(MANIFESTS["BackendSwap"]))
    for missing in ("clusterroles", "configmaps"):
        grant(role | {"rules": [rule for rule in role["rules"] if missing not in rule["resources"]]})
        assert "a swap requires the verb escalate" in own_server.kubectl("apply", "-f", swap, config=ann, check=False).stderr
    grant(role)
    own_server.kubectl("apply", "-f", swap, config=ann)
    own_server.kubectl("wait", "-f", swap, "--for=jsonpath={.status.phase}=Refused", config=ann)  # this server has no nodes
    assert "unchanged" in own_server.kubectl("apply", "-f", swap, config=ann).stdout
    header, row = own_server.kubectl("get", "backendswaps", config=ann).stdout.splitlines()
    assert header.split() == ["NAME", "PORT", "FROM", "TO", "PHASE", "NODES", "AGE", "DRY-RUN"]
    assert row.split()[1:5] == ["network", "vxlan", "routed", "Refused"]
    wide = own_server.kubectl("get", "backendswaps", "-o", "wide", config=ann).stdout
    assert wide.split()[6:10] == ["AGE", "WAITING", "MESSAGE", "DRY-RUN"]

    grant(role | {"rules": [{"apiGroups": ["moorings.dev", "apiextensions.k8s.io"], "resources": ["*"], "verbs": ["*"]}]})
    restart = ("patch", "-f", swap, "--subresource=status", "--type=merge", "-p", '{"status": {"phase": "Checking"}}')
    for words in (restart, ("delete", "-f", swap), ("delete", "backendswaps", "--all"), ("delete", "crd", "backendswaps.moorings.dev")):
        assert "a swap requires the verb escalate" in own_server.kubectl(*words, config=ann, check=False).stderr

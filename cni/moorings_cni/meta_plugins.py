"""Recognizes the configuration of a plugin that hands a pod's default network to ours, as Multus does.

Source: k8snetworkplumbingwg/multus-cni, Configuration Reference (`clusterNetwork`, `delegates`).
"""

import json
from collections.abc import Collection
from pathlib import Path, PurePosixPath


def delegates_to(path: Path, plugin: str, network: str, files: Collection[str]) -> bool:
    """Whether a configuration calls a plugin for the default network: inline, or by the name of its network or of one of its files."""

    def leads_there(configuration: object) -> bool:
        match configuration:
            case {"type": str(kind)} if kind == plugin:
                return True
            case {"clusterNetwork": str(name)} if name:
                return name == network or PurePosixPath(name).name in files  # the path may be that in Multus' container
            case {"plugins": [first, *_]} | {"delegates": [first, *_]}:
                return leads_there(first)
        return False

    try:
        return leads_there(json.loads(path.read_bytes()))
    except (OSError, ValueError, RecursionError):
        return False

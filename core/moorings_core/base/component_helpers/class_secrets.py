"""Secrets that entries of `storage` name as NAMESPACE/NAME, translated into a StorageClass' CSI secret references. Pure."""

from collections.abc import Mapping, Sequence

from moorings_core.ports.objects import Key, Object
from moorings_core.ports.parameters import Parameter

from .csi_secrets import PREFIX

KEYS = "storage.moorings.dev/secret-keys"
"""Annotation of a StorageClass: the keys that its Secret must have, separated by commas"""


def with_secrets(storage_class: Object, entry: Mapping[str, object], declared: Sequence[Parameter]) -> Object:
    """Return a class with references to the Secrets of an entry's parameters. References that the class has already are kept."""
    parameters = dict(storage_class["parameters"])
    keys: list[str] = []
    for parameter in declared:
        use = parameter.secret
        if use is None:
            continue
        if use.only_if and str(entry.get(use.only_if)).lower() == "true":
            parameters.setdefault(use.only_if, "true")  # `class` replaces other parameters, but must not turn encryption off by omission
        if use.only_if and parameters.get(use.only_if, "").lower() != "true":
            continue
        keys += use.keys
        namespace, _, name = str(entry.get(parameter.name) or parameter.default).partition("/")
        for call in use.calls if name else ():
            parameters.setdefault(f"{PREFIX}{call}-secret-namespace", namespace)
            parameters.setdefault(f"{PREFIX}{call}-secret-name", name)
    metadata = storage_class["metadata"]
    if keys:
        metadata = metadata | {"annotations": metadata.get("annotations", {}) | {KEYS: ",".join(keys)}}
    return storage_class | {"metadata": metadata, "parameters": parameters}


def missing_secret_advice(secret: Key, storage_class: Object) -> str:
    """Return how to create the Secret of a class, or "" if the class does not say which keys it needs."""
    keys = (storage_class.get("metadata", {}).get("annotations") or {}).get(KEYS)
    if not keys:
        return ""
    files = " ".join(f"--from-file={key}=FILE" for key in keys.split(","))
    return f"create it: kubectl create secret generic {secret.name} -n {secret.namespace} {files}"

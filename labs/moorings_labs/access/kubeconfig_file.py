"""Kubeconfig editing: adds and removes entries, and keeps all others unchanged (comments go, as they do when kubectl writes the file).

Works on YAML's nodes instead of Python's values: a date, an octal number or `yes` in another entry stays as it is.
Source: k8s.io/client-go tools/clientcmd/api/v1.
"""

from __future__ import annotations

import yaml

from moorings_core.ports.errors import MooringsError

LISTS = ("clusters", "contexts", "users")
WIDTH = 1 << 30
"""No line is folded: certificates are long"""


class BadKubeconfig(MooringsError):
    """The file is not a valid kubeconfig; the text says why."""


def merged(text: str, own: str, name: str, *, switch: bool = False) -> str:
    """Return a kubeconfig with the entries of another one that has one context, all under `name`.

    The context becomes the current one where it was not there, or with switch. One that was there keeps its namespace.
    Raises BadKubeconfig.
    """
    tree, added = _tree(text), _tree(own)
    known = _entry(_items(tree, "contexts"), name)
    for field in LISTS:
        entry = _items(added, field).value[0]
        _set(entry, "name", name)
        items = _items(tree, field)
        present = _entry(items, name)
        if present is None:
            items.flow_style = items.flow_style and bool(items.value)
            items.value.append(entry)
        else:
            items.value[items.value.index(present)] = entry
    context = _field(_items(added, "contexts").value[0], "context")
    if isinstance(context, yaml.MappingNode):
        _set(context, "cluster", name)
        _set(context, "user", name)
        if known and (namespace := _field(_field(known, "context") or known, "namespace")):
            _set(context, "namespace", namespace)
    for field, value in (("apiVersion", "v1"), ("kind", "Config")):
        if _field(tree, field) is None:
            _set(tree, field, value)
    if switch or not known:
        _set(tree, "current-context", name)
    return _text(tree)


def without(text: str, name: str) -> str:
    """Return a kubeconfig without the entries of that name, and the text itself where it has none. Raises BadKubeconfig."""
    tree, found = _tree(text), False
    for field in LISTS:
        if _field(tree, field) is None:
            continue
        items = _items(tree, field)
        kept = [item for item in items.value if _name(item) != name]
        found, items.value = found or len(kept) < len(items.value), kept
        items.flow_style = items.flow_style or not kept
    current = _field(tree, "current-context")
    if isinstance(current, yaml.ScalarNode) and current.value == name:
        _set(tree, "current-context", "")
        found = True
    return _text(tree) if found else text


def is_foreign(text: str, own: str, name: str) -> bool:
    """Whether a kubeconfig's cluster of that name has neither the authority nor the address of one in `own`. Raises BadKubeconfig."""
    present = _entry(_items(_tree(text), "clusters"), name)
    return present is not None and not any(_identity(present) & _identity(entry) for entry in _items(_tree(own), "clusters").value)


def _identity(entry: yaml.Node) -> set[str]:
    values = (_field(_field(entry, "cluster") or entry, field) for field in ("server", "certificate-authority-data"))
    return {value.value for value in values if isinstance(value, yaml.ScalarNode)}


def _tree(text: str) -> yaml.MappingNode:
    try:
        tree = yaml.compose(text, Loader=yaml.SafeLoader)
    except yaml.YAMLError as error:
        raise BadKubeconfig(f"not valid YAML: {' '.join(str(error).split())}") from error
    if tree is None:
        return yaml.MappingNode("tag:yaml.org,2002:map", [], flow_style=False)
    if not isinstance(tree, yaml.MappingNode):
        raise BadKubeconfig("not a kubeconfig")
    return tree


def _text(tree: yaml.MappingNode) -> str:
    return str(yaml.serialize(tree, Dumper=yaml.SafeDumper, width=WIDTH, allow_unicode=True))


def _field(tree: yaml.Node, field: str) -> yaml.Node | None:
    pairs = tree.value if isinstance(tree, yaml.MappingNode) else ()
    return next((value for key, value in pairs if key.value == field), None)


def _set(tree: yaml.MappingNode, field: str, value: str | yaml.Node) -> None:
    """Set a field to a string or a node, in its place where it is there."""
    node = value if isinstance(value, yaml.Node) else yaml.ScalarNode("tag:yaml.org,2002:str", value, style="" if value else '"')
    for index, (key, _) in enumerate(tree.value):
        if key.value == field:
            tree.value[index] = (key, node)
            return
    tree.value.append((yaml.ScalarNode("tag:yaml.org,2002:str", field), node))


def _items(tree: yaml.MappingNode, field: str) -> yaml.SequenceNode:
    """Return a list of the file, making it where there is none or null."""
    found = _field(tree, field)
    if found is None or (isinstance(found, yaml.ScalarNode) and found.tag == "tag:yaml.org,2002:null"):
        found = yaml.SequenceNode("tag:yaml.org,2002:seq", [], flow_style=False)
        _set(tree, field, found)
    if not isinstance(found, yaml.SequenceNode):
        raise BadKubeconfig(f"{field}: expected a list")
    return found


def _name(item: yaml.Node) -> str | None:
    found = _field(item, "name")
    return found.value if isinstance(found, yaml.ScalarNode) else None


def _entry(items: yaml.SequenceNode, name: str) -> yaml.Node | None:
    return next((item for item in items.value if _name(item) == name), None)

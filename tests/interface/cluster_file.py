"""The fields of the cluster file and the parameters of backends. Defaults of fields are in the signatures of `ports.cluster`."""

import inspect

from moorings_core.config import cluster_file

NOT_CONSTRAINTS = {"$schema", "title", "description", "examples", "properties", "items", "additionalProperties", "allOf"}


def items():
    if not hasattr(cluster_file, "FIELDS"):
        yield from _field_items("file ", _first_release_schema(cluster_file.record(dict, cluster_file._ROOT)))
        return
    from moorings_core.config.json_schema import SECTIONS, schema
    from moorings_core.config.parameters import declarations

    yield from _field_items("file ", schema())
    for port in SECTIONS.values():
        for backend, declaration in declarations(port).items():
            parameters = declaration.parameters if declaration else ()
            yield f"backend {port} {backend}", {"required": [parameter.name for parameter in parameters if parameter.required]}
            for parameter in parameters:
                yield f"backend {port} {backend} {parameter.name}", {"default": parameter.default}


def _field_items(path, schema):
    facts = {keyword: value for keyword, value in schema.items() if keyword not in NOT_CONSTRAINTS}
    if isinstance(facts.get("type"), str):
        facts["type"] = [facts["type"]]
    yield path, facts
    for name, field in schema.get("properties", {}).items():
        yield from _field_items(f"{path}.{name}", field)
    for rule in schema.get("allOf", ()):  # the types of one backend's parameters
        yield from _field_items(f"{path}({rule['if']['properties']['backend']['const']})", rule["then"])
    if "items" in schema:
        yield from _field_items(f"{path}[]", schema["items"])
    other_fields = schema.get("additionalProperties", "object" in facts.get("type", ()))
    if other_fields is not False:
        yield from _field_items(f"{path}.*", {} if other_fields is True else other_fields)


def _first_release_schema(parser):
    """Return a schema for 94d2a0b, which published none: its fields, choices and ranges are in the closures of its parsers."""
    equivalents = {
        cluster_file._metadata: cluster_file.record(dict, {"name": ("name", cluster_file.name)}),
        cluster_file._oidc: cluster_file._OIDC_FIELDS,
        cluster_file._lab_nodes: cluster_file.many(cluster_file.record(dict, cluster_file._LAB_NODE)),
    }
    closure = inspect.getclosurevars(equivalents.get(parser, parser)).nonlocals
    keywords = {"allowed": "enum", "low": "minimum", "high": "maximum"}
    schema = {"partial": True} | {keyword: closure[name] for name, keyword in keywords.items() if name in closure}
    if "fields" in closure:
        schema["properties"] = {name: _first_release_schema(field) for name, (_, field) in closure["fields"].items()}
    if "parser" in closure:
        schema["items"] = _first_release_schema(closure["parser"])
    return schema

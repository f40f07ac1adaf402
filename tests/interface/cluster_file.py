"""The fields of the cluster file and the parameters of backends. Defaults of fields are in the signatures of `ports.cluster`."""

from moorings_core.config.json_schema import SECTIONS, schema
from moorings_core.config.parameters import declarations

NOT_CONSTRAINTS = {"$schema", "title", "description", "examples", "properties", "items", "additionalProperties", "allOf"}


def items():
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

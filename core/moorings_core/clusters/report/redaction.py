"""Blanks all values of objects and cluster files that are not known to be `harmless`, and teaches the scrubber the secret ones. Pure."""

import base64
import re
from collections.abc import Iterator
from contextlib import suppress

from moorings_core.ports.objects import Object

from . import harmless
from .scrubber import CREDENTIAL, REDACTED, Scrubber

FREE_FORM = frozenset(("command", "args", "httpHeaders", "volumeAttributes", "attachmentMetadata", "mountOptions", "options"))
"""Users choose the names below them, which may equal those of harmless fields"""
SECRET_FIELD = re.compile(rf"(?:{CREDENTIAL})$", re.IGNORECASE)
SECRET_NAME = re.compile(r"pass|pwd|secret|token|key|credential|auth", re.IGNORECASE)
REFERENCE = re.compile(r"name(space)?$", re.IGNORECASE)
PROBE_OUTPUT = re.compile(r'(?:probe failed|probe warning|Hook failed): (?!HTTP probe failed|Get "|dial tcp)(.+)', re.DOTALL)
"""What a container has printed or answered, but not the kubelet's own account of a connection"""
PUBLIC_KEYS = frozenset(("namespace", "ca.crt", "tls.crt", "user", "username", "userID"))
"""Keys of Secrets whose values, such as "default", would be cut out of every log"""


def learn_secret(secret: Object, scrubber: Scrubber) -> None:
    """Teach the scrubber the values of a Secret."""
    for key, encoded in (secret.get("data") or {}).items():
        if encoded and key not in PUBLIC_KEYS:
            scrubber.learn(encoded)
            with suppress(ValueError):  # binary data appears in a log only when it is encoded
                scrubber.learn(base64.b64decode(encoded).decode())


def redacted(tree: object, scrubber: Scrubber) -> object:
    """Return a copy of decoded JSON or YAML with its structure, its numbers and its harmless texts."""
    return _value("", tree, scrubber)


def scrubbed(tree: object, scrubber: Scrubber) -> object:
    """Return a copy of decoded JSON or YAML, with all of its texts scrubbed."""
    if isinstance(tree, list):
        return [scrubbed(item, scrubber) for item in tree]
    if isinstance(tree, dict):
        return {name: scrubbed(value, scrubber) for name, value in tree.items()}
    return scrubber.scrub(tree) if isinstance(tree, str) else tree


def _value(name: str, value: object, scrubber: Scrubber) -> object:
    if isinstance(value, list):
        return [_value(name, item, scrubber) for item in value]
    if isinstance(value, dict):
        return {key: _field(str(key), item, value, scrubber) for key, item in value.items() if key != "managedFields"}
    is_harmless = name in harmless.FIELDS or harmless.TIME_FIELD.search(name) or value in ("", None) or isinstance(value, int | float)
    return value if is_harmless else _removed(name, value, scrubber)


def _field(name: str, value: object, parent: Object, scrubber: Scrubber) -> object:
    if name in FREE_FORM or (SECRET_FIELD.search(name) and not isinstance(value, dict | bool)):
        return _removed(name, value, scrubber)
    if name == "env":
        return [_variable(entry, scrubber) for entry in value] if isinstance(value, list) else REDACTED
    if name == "parameters":
        is_foreign = "provisioner" in parent and not harmless.OWN_DRIVER.fullmatch(str(parent["provisioner"]))
        return _parameter(name, value, frozenset() if is_foreign else harmless.PARAMETERS, scrubber)
    if name == "value" and "key" in parent:  # of a taint or a toleration
        return value
    if name == "message" and isinstance(value, str):
        return _message(value, scrubber)
    if name == "terminated" and isinstance(value, dict) and "message" in value:  # the container's own output
        return _value(name, value | {"message": REDACTED}, scrubber)
    if name == "annotations" and isinstance(value, dict):  # kubectl and other tools keep a copy of the whole object there
        return {key: text if harmless.ANNOTATION.match(str(key)) else REDACTED for key, text in value.items()}
    if name in harmless.MAPS and isinstance(value, dict) and not any(isinstance(item, dict | list) for item in value.values()):
        return value
    return _value(name, value, scrubber)


def _parameter(name: str, value: object, known: frozenset[str], scrubber: Scrubber) -> object:
    if isinstance(value, dict) and (name == "parameters" or name in known):
        return {key: _parameter(str(key), item, known, scrubber) for key, item in value.items()}
    if isinstance(value, list) and name in known:
        return [_parameter(name, item, known, scrubber) for item in value]
    return value if name in known or isinstance(value, bool) else _removed(name, value, scrubber)


def _message(text: str, scrubber: Scrubber) -> str:
    if output := PROBE_OUTPUT.search(text):
        scrubber.learn(output[1])
        return text[: output.start(1)] + REDACTED
    return text


def _removed(name: str, value: object, scrubber: Scrubber) -> str:
    for secret in _likely_secrets(name, value):
        scrubber.learn(secret)
    return REDACTED


def _likely_secrets(name: str, value: object) -> Iterator[str]:
    """Errors may quote a removed value. Not all can be cut from the logs, since a word such as "server" is in each."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield from _likely_secrets(str(key), item)
    elif isinstance(value, list):
        for item in value:
            yield from _likely_secrets(name, item)
    elif (SECRET_NAME.search(name) and not REFERENCE.search(name)) or "://" in str(value) or " " in str(value):
        yield str(value)


def _variable(entry: object, scrubber: Scrubber) -> object:
    match entry:
        case {"name": str(name), "value": value}:
            if SECRET_NAME.search(name) or "://" in str(value):
                scrubber.learn(str(value))
            return {"name": name, "value": REDACTED}
        case {"name": name, "valueFrom": source}:
            return {"name": name, "valueFrom": source}
    return REDACTED

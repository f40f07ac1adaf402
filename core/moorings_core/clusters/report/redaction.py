"""Blanks the fields of objects and cluster files in which users put secrets, and teaches the scrubber their values. Pure."""

import base64
import re
from contextlib import suppress

from moorings_core.ports.objects import Object

from .scrubber import CREDENTIAL, REDACTED, Scrubber

FREE_FORM = frozenset(("command", "args", "httpHeaders", "volumeAttributes", "mountOptions", "options"))
SECRET_FIELD = re.compile(rf"(?:{CREDENTIAL})$", re.IGNORECASE)
SECRET_VARIABLE = re.compile(r"pass|pwd|secret|token|key|credential|auth", re.IGNORECASE)
KEPT_ANNOTATION = re.compile(r"([a-z.]+\.)?moorings\.dev/|(pv|volumes?|csi\.volume|volume\.beta|storageclass|alpha)\.kubernetes\.io/")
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
    """Return a copy of decoded JSON or YAML, with those fields blanked."""
    if isinstance(tree, list):
        return [redacted(item, scrubber) for item in tree]
    if isinstance(tree, dict):
        return {name: _field(str(name), value, scrubber) for name, value in tree.items() if name != "managedFields"}
    return tree


def scrubbed(tree: object, scrubber: Scrubber) -> object:
    """Return a copy of decoded JSON or YAML, with all of its texts scrubbed."""
    if isinstance(tree, list):
        return [scrubbed(item, scrubber) for item in tree]
    if isinstance(tree, dict):
        return {name: scrubbed(value, scrubber) for name, value in tree.items()}
    return scrubber.scrub(tree) if isinstance(tree, str) else tree


def _field(name: str, value: object, scrubber: Scrubber) -> object:
    if name in ("command", "args") and isinstance(value, list):
        for word in map(str, value):
            if " " in word or "://" in word:  # the runtime's errors quote it; a single word such as "server" is in every log
                scrubber.learn(word)
    if name in FREE_FORM:
        return REDACTED
    if SECRET_FIELD.search(name) and not isinstance(value, dict | bool):
        scrubber.learn(str(value))
        return REDACTED
    if name == "env":
        return [_variable(entry, scrubber) for entry in value] if isinstance(value, list) else REDACTED
    if name == "annotations" and isinstance(value, dict):  # kubectl and other tools keep a copy of the whole object there
        return {key: text if KEPT_ANNOTATION.match(str(key)) else REDACTED for key, text in value.items()}
    if name == "terminated" and isinstance(value, dict) and "message" in value:  # the container's own output
        return value | {"message": REDACTED}
    if name == "message" and isinstance(value, str) and (output := PROBE_OUTPUT.search(value)):
        scrubber.learn(output[1])
        return value[: output.start(1)] + REDACTED
    return redacted(value, scrubber)


def _variable(entry: object, scrubber: Scrubber) -> object:
    match entry:
        case {"name": str(name), "value": value}:
            if SECRET_VARIABLE.search(name) or "://" in str(value):
                scrubber.learn(str(value))
            return {"name": name, "value": REDACTED}
        case {"name": name, "valueFrom": source}:
            return {"name": name, "valueFrom": source}
    return REDACTED

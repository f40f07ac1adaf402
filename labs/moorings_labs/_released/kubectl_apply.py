"""The released names of `access.direct_apply`."""

import re
from pathlib import Path
from typing import NamedTuple

from moorings_labs._released.kubectl_calls import POLLED, _kubectl

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
OPTIONS = "?fieldManager=kubectl-client-side-apply&fieldValidation=Strict"
NAME = re.compile(r"\w[\w.:-]*", re.ASCII)
GO_ESCAPES = {ord(sign): f"\\u{ord(sign):04x}" for sign in "<>&\u2028\u2029"}
"""Source: Go's encoding/json"""
KINDS = {(kind.api_version, kind.kind): kind for kind in POLLED}


class Remainder(NamedTuple):
    """The manifests that kubectl has to apply, and what it would have printed for those before them."""

    text: str
    output: str = ""


def create_new(file: Path, text: str, namespace: str) -> Remainder | None:
    """Create the objects that do not exist. Return None if all were created, and otherwise the whole text, to be applied."""
    flags = ("--save-config", "--field-manager=kubectl-client-side-apply")
    done = _kubectl(file, "create", *flags, "-n", namespace, "-f", "-", stdin=text)
    return Remainder(text, done.stdout) if done.returncode else None

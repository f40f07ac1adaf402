"""The type of what goes over the wire."""

from __future__ import annotations

from typing import Any

Json = dict[str, Any]
"""A resource, request or answer. Its fields are checked against Google's discovery document at run time, by `judge`"""

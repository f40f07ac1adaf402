"""Alias of `compiler`: released documentation tells users to import `make_object` from here."""

from .compiler import CLANGS, SECONDS, SOURCE, build, digest, make_object, missing, prebuilt
from .compiler import missing_clang_message as lacking_clang

__all__ = ["CLANGS", "SECONDS", "SOURCE", "build", "digest", "lacking_clang", "make_object", "missing", "prebuilt"]

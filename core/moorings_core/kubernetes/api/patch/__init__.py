"""The patch languages of the API: `json_patch` (RFC 6902) and Kubernetes' `strategic` merge patch.

The JSON merge patch, which also has users outside the API, is in `base.values`.

Pure functions from a document and a patch to a new document; neither argument is ever changed. Errors are `PatchError`.
"""

from .errors import KeyMissing, PatchDoesNotFit, PatchError, PatchTooLarge
from .json_patch import apply as json_patch
from .strategic import apply as strategic_patch

__all__ = ["KeyMissing", "PatchDoesNotFit", "PatchError", "PatchTooLarge", "json_patch", "strategic_patch"]

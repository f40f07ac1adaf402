"""The patch languages of the API: `json_patch` (RFC 6902), `merge_patch` (RFC 7386), and Kubernetes' `strategic` merge patch.

Pure functions from a document and a patch to a new document; neither argument is ever changed. Errors are `PatchError`.
"""

from .errors import KeyMissing, PatchDoesNotFit, PatchError, PatchTooLarge
from .json_patch import apply as json_patch
from .merge_patch import apply as merge_patch
from .strategic import apply as strategic_patch

__all__ = ["KeyMissing", "PatchDoesNotFit", "PatchError", "PatchTooLarge", "json_patch", "merge_patch", "strategic_patch"]

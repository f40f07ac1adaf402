"""The cluster file: parsed, validated and defaulted; and backends, found by name.

`yaml_documents` normalizes YAML as people save it, `yaml_reader` parses it into typed values with errors that name file, line and
field, and `cluster_file` is the file's schema. A new cluster's file has to pass `validation`, too, with `cidr_checks` and
`parameters`. `typed_text` quotes the text in new input, and `value_checks` finds values that do not mean what they say.
`backends` looks backends up by entry point; none is imported otherwise. Text comes from a file or from the
ConfigMap kube-system/moorings of a running cluster; a `ports.cluster.ClusterConfig` goes out.

The parsers accept whatever a cluster may have stored, so stricter rules belong in `value_checks`. Large sections of the file have their own
modules, `*_section` and `lab_*`. `addons` finds addons, and `installation` reads this host's units for the commands' defaults.
"""

from pathlib import Path

from .backends import UnknownBackend
from .cluster_file import load_file, load_text, with_backend, with_cloud, with_lab, with_storage, with_store
from .errors import ConfigError
from .yaml_documents import read as read_stored
from .yaml_documents import require_document

__all__ = [
    "ConfigError",
    "UnknownBackend",
    "load_file",
    "load_text",
    "read",
    "read_stored",
    "read_valid",
    "require_document",
    "with_backend",
    "with_cloud",
    "with_lab",
    "with_storage",
    "with_store",
]


def read(path: Path) -> str:
    """Return the cluster file that a user gives a command, with its text as typed. Raises ConfigError, UnreadableText, OSError.

    A file that a process already runs with takes `read_stored`, so that it keeps its values.
    """
    from .typed_text import as_typed  # here: agents read only stored files

    return as_typed(read_stored(path), str(path))


def read_valid(path: Path) -> str:
    """As `read`, with the checks of `validation` that hold on any machine. Raises ConfigError, UnreadableText, OSError."""
    from .validation import validate

    text = read(path)
    validate(text, str(path), is_on_server=False)
    return text

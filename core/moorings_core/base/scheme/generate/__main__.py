"""Read the modules, write the facts."""

from __future__ import annotations

import json
import sys
from pathlib import Path

from moorings_core.base import programs

from .definitions import definitions
from .messages import messages
from .omitempty import mark
from .resources import gated, groups, resources

OUTPUT = Path(__file__).parent.parent / "facts.json"
VERSION = "v1.37.2"
STAGING_VERSION = "v0.37.2"
STAGING = ("api", "apimachinery", "apiextensions-apiserver", "kube-aggregator")


def module(name: str, version: str) -> Path:
    """Return the folder of a Go module, downloading it when needed. Raises ProgramError."""
    command = ["go", "mod", "download", "-json", f"{name}@{version}"]
    done = programs.run(command, cwd="/", timeout=programs.NO_LIMIT)  # a download of any size
    return Path(json.loads(done.stdout)["Dir"])


def main() -> None:
    """Write facts.json."""
    kubernetes = module("k8s.io/kubernetes", VERSION)
    staging = [module(f"k8s.io/{name}", STAGING_VERSION) for name in STAGING]
    served = resources(kubernetes / "api/discovery")
    by_gate, swagger = gated(kubernetes / "api/discovery"), kubernetes / "api/openapi-spec/swagger.json"
    schemas = definitions(swagger, [*served, *(each for added in by_gate.values() for each in added)])
    always = definitions(swagger, served).keys()
    gates = {
        gate: {"resources": added, "definitions": sorted(definitions(swagger, added).keys() - always)} for gate, added in by_gate.items()
    }
    mark(staging, schemas)
    facts = {
        "version": VERSION,
        "groups": groups(kubernetes / "api/discovery"),
        "resources": served,
        "gates": gates,
        "definitions": schemas,
        "messages": messages(staging, schemas),
    }
    OUTPUT.write_text(json.dumps(facts, sort_keys=True, separators=(",", ":")) + "\n")
    sys.stdout.write(f"{OUTPUT}: {OUTPUT.stat().st_size} bytes, {len(served)} resources\n")


if __name__ == "__main__":
    main()

"""The options of an apply, and the BackendSwaps that follow from them. Pure."""

from dataclasses import dataclass, field

from moorings_core.ports.losses import Waiver
from moorings_core.swaps.backend_swap import Options, Spec, waiver_options
from moorings_core.swaps.choice import Section


@dataclass(frozen=True, slots=True)
class ApplyOptions:
    """timeout: of each step, in seconds; spec: the options of storage swaps; wait: until their volumes have moved."""

    timeout: float
    spec: Options = field(default_factory=Options)
    wait: bool = False
    dry_run: bool = False
    restart: bool = True
    """False: settings are only stored, and a later apply restarts the processes"""
    waivers: frozenset[Waiver] = frozenset()

    def swap_spec(self, section: Section, text: str, drain_seconds: float) -> Spec:
        """Return the swap that makes a section what a cluster file says."""
        choice = section.read(text)
        spec = Spec(port=section.port, timeoutSeconds=self.timeout)
        options = waiver_options(self.waivers)
        if not choice.backend:
            return spec | {"name": section.name, "options": options | {"remove": True}}
        spec |= {"backend": choice.backend, "parameters": choice.parameters, "settings": choice.settings, "replace": True}
        if section.port == "storage":
            return spec | {"name": section.name, "options": self.spec | options}
        if section.port == "cloud":
            return spec | {"options": options | {"drainSeconds": drain_seconds}, "timeoutSeconds": self.timeout + drain_seconds}
        return spec | {"options": options} if options else spec

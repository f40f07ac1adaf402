"""containerd's command `ctr`, for what CRI has no call for."""

from pathlib import Path

from moorings_core.base import programs
from moorings_core.kernel.open_file_limit import with_initial_limit
from moorings_core.ports.runtime import RuntimeFailure

from .containerd_settings import NAMESPACE

SECONDS = 60.0


def ctr(socket: Path, *arguments: str) -> None:
    """Run it in the namespace of CRI. Raises RuntimeFailure."""
    command = ["ctr", "--address", str(socket), "--namespace", NAMESPACE, *arguments]
    try:
        programs.run(with_initial_limit(command), timeout=SECONDS)
    except FileNotFoundError as error:
        raise RuntimeFailure("UNIMPLEMENTED", "image volumes and shared shims need containerd and its program ctr on the node") from error
    except programs.ProgramTimeout as error:
        raise RuntimeFailure("DEADLINE_EXCEEDED", f"{' '.join(command)} took more than {SECONDS:g} s") from error
    except programs.ProgramError as error:
        raise RuntimeFailure("UNKNOWN", error.reason.removeprefix("ctr: ")) from error

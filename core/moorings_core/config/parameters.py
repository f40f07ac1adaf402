"""Parameters of backends in a cluster file, checked against what each backend declares (see `ports.parameters`).

Transports share `network.parameters`, since a cluster may be swapped from one to another: a name that any of them has is right.
"""

from collections.abc import Iterator, Mapping, Sequence
from operator import attrgetter
from typing import Any, NamedTuple

from moorings_core.base.suggestions import nearest
from moorings_core.ports.cluster import ClusterConfig, NetworkConfig, StorageConfig
from moorings_core.ports.parameters import Capability, Declaration, Parameter
from moorings_core.ports.shapes import Shape

from .backends import BrokenBackend, installed, registered
from .parameter_types import shape_of

SHARED = ("network",)
SECTIONS = {
    "server.store": "store",
    "network": "network",
    "services": "proxy",
    "services.dns": "dns",
    "storage": "storage",
    "cloud": "cloud",
    "gateway": "gateway",
    "runtime": "runtime",
    "addons": "addon",
}
"""Where a backend is chosen in the cluster file, and the port behind it"""


class Use(NamedTuple):
    """A backend that a cluster file chooses. path: where its parameters stand in the file."""

    port: str
    backend: str
    path: str
    parameters: Mapping[str, Any]
    is_first: bool = True
    """Whether no entry before it chooses the same backend"""


class Problem(NamedTuple):
    """An error or warning at a path of the file, for example "network.podCIDRs[0]"."""

    path: str
    text: str


def uses(config: ClusterConfig) -> Sequence[Use]:
    """Return the backends that a configuration chooses, in the order of the file."""
    names = [storage.backend for storage in config.storage]
    storage = [
        Use("storage", each.backend, f"storage[{i}].parameters", each.parameters, each.backend not in names[:i])
        for i, each in enumerate(config.storage)
    ]
    return [
        Use("store", config.server.store.backend, "server.store.parameters", config.server.store.parameters),
        Use("network", config.network.backend, "network.parameters", config.network.parameters),
        Use("proxy", config.services.backend, "services.parameters", config.services.parameters),
        Use("dns", config.services.dns.backend, "services.dns.parameters", {}),
        *storage,
        Use("cloud", config.cloud.backend, "cloud.parameters", config.cloud.parameters),
        Use("gateway", config.gateway.backend, "gateway.parameters", config.gateway.parameters),
        Use("runtime", config.runtime.backend, "runtime.parameters", config.runtime.parameters),
        *(Use("addon", addon.backend, f"addons[{i}].parameters", addon.parameters) for i, addon in enumerate(config.addons)),
    ]


def default_backend(section: str) -> str:
    """Return the backend of one of the SECTIONS if the file names none; addons have no default."""
    defaults = StorageConfig() if section == "storage" else attrgetter(section)(ClusterConfig())
    return str(getattr(defaults, "backend", ""))


def declaration(port: str, backend: str) -> Declaration | None:
    """Return what a backend declares, None where it declares nothing. Raises BrokenBackend."""
    group = f"{port}.parameters"
    if backend not in installed(group):
        return None
    declared = registered(group, backend)
    if not isinstance(declared, Declaration):
        raise BrokenBackend(f"the entry point {backend!r} of moorings.{group} has to be a Declaration")
    return declared


def capabilities(port: str, backend: str, parameters: Mapping[str, Any]) -> frozenset[Capability] | None:
    """Return what a backend offers with these parameters; None if it does not say, or is not installed here. Raises BrokenBackend."""
    declared = declaration(port, backend)
    if declared is None or declared.capabilities is None:
        return None
    return frozenset(declared.capabilities(parameters))


def default_of(port: str, backend: str, name: str) -> str | None:
    """Return a parameter's default as the backend describes it; None if it has none, or no such parameter."""
    declared = importable_declaration(port, backend)
    parameters = declared.parameters if declared else ()
    return next((parameter.default for parameter in parameters if parameter.name == name and parameter.default), None)


def is_routed_outside(network: NetworkConfig) -> bool:
    """Whether a pod network needs the cloud's routes to the nodes' pod ranges. Raises BrokenBackend."""
    declared = declaration("network", network.backend)
    return declared is not None and bool(network.parameters.get(declared.routed_outside_if))


def declarations(port: str) -> Mapping[str, Declaration | None]:
    """Return what each installed backend of a port declares; None where that is nothing, or can't be imported."""
    return {name: importable_declaration(port, name) for name in sorted(installed(port))}


def importable_declaration(port: str, backend: str) -> Declaration | None:
    """As `declaration`, but None for one that can't be imported."""
    try:
        return declaration(port, backend)
    except BrokenBackend:  # reported when a cluster file or a swap selects it
        return None


def shapes(port: str, backend: str) -> Mapping[str, Shape]:
    """Return the shapes of the parameters that a backend accepts; none for one that declares nothing or can't be imported."""
    own = importable_declaration(port, backend)
    return {name: shape_of(parameter) for name, parameter in _known(port, own).items()} if own else {}


def problems(use: Use) -> Iterator[Problem]:
    """Validate the parameters of a backend; those of one that declares nothing are not checked."""
    try:
        own = declaration(use.port, use.backend)
    except BrokenBackend as error:
        yield Problem(f"{use.path.rpartition('.')[0]}.backend", str(error))
        return
    if own is None:
        return
    known = _known(use.port, own)
    open_ = use.port in SHARED and None in declarations(use.port).values()
    for name, value in use.parameters.items():
        if name in known:
            if wrong := _refusal(known[name], value):
                yield Problem(f"{use.path}.{name}", wrong)
        elif not open_ or nearest(str(name), list(known)):
            yield Problem(f"{use.path}.{name}", _unknown(use, str(name), list(known)))
    for parameter in own.parameters:
        needed = parameter.required and (use.is_first or not parameter.shared)
        if needed and parameter.name not in use.parameters:
            yield Problem(f"{use.path}.{parameter.name}", f"is missing, and {use.backend} needs it: {parameter.meaning}")
        switch = parameter.secret.only_if if parameter.secret else ""
        if switch and parameter.name in use.parameters and not _is_given(switch, use.parameters):
            yield Problem(f"{use.path}.{parameter.name}", f"has no effect alone: add {switch}: true, or remove it")


def ignored(config: ClusterConfig) -> Iterator[Problem]:
    """Yield parameters that have no effect on nodes: those that a backend's first entry in `storage` sets otherwise."""
    first: dict[str, int] = {}
    for i, storage in enumerate(config.storage):
        chief = first.setdefault(storage.backend, i)
        own = importable_declaration("storage", storage.backend)
        for parameter in own.parameters if own and chief != i else ():
            given, name = storage.parameters, parameter.name
            if parameter.shared and name in given and given[name] != config.storage[chief].parameters.get(name):
                text = f"all classes of {storage.backend} share it: write it in storage[{chief}], or choose another backend"
                yield Problem(f"storage[{i}].parameters.{name}", text)


def hidden(use: Use) -> Iterator[Problem]:
    """Yield the parameters of a StorageClass that do not reach it, because `class` replaces them."""
    own = importable_declaration(use.port, use.backend)
    of_class = use.parameters.get("class")
    if own is None or not of_class or not isinstance(of_class, Mapping):
        return
    switches = {parameter.secret.only_if for parameter in own.parameters if parameter.secret}
    for parameter in own.parameters:
        name = parameter.name
        if not parameter.in_class or name not in use.parameters or (parameter.inherited and use.is_first):
            continue
        if name not in of_class and name not in switches:
            yield Problem(f"{use.path}.{name}", "has no effect beside `class`, which replaces it: write it in `class`")
        elif name in of_class and not parameter.required and str(of_class[name]).lower() != str(use.parameters[name]).lower():
            yield Problem(f"{use.path}.{name}", "has another value in `class`, which replaces it: keep only one")


def incomplete(use: Use) -> Iterator[Problem]:
    """Yield the parameters that have no effect without another one."""
    own = importable_declaration(use.port, use.backend)
    for parameter in own.parameters if own and use.is_first else ():
        if parameter.only_with and use.parameters.get(parameter.name) and not use.parameters.get(parameter.only_with):
            yield Problem(f"{use.path}.{parameter.name}", f"has no effect without {parameter.only_with}: add that, or remove it")


def _refusal(parameter: Parameter, value: object) -> str:
    try:
        return parameter.check(value) if parameter.check else ""
    except (ValueError, TypeError, LookupError, AttributeError, ArithmeticError):  # a check of any package, given any value
        return f"expected {parameter.type}"


def _is_given(name: str, parameters: Mapping[str, Any]) -> bool:
    """Whether an entry of `storage` has a parameter, itself or in its StorageClass."""
    of_class = parameters.get("class")
    return name in parameters or (isinstance(of_class, Mapping) and name in of_class)


def _known(port: str, own: Declaration) -> Mapping[str, Parameter]:
    every = [own]
    if port in SHARED:
        every = [*filter(None, declarations(port).values()), own]
    return {parameter.name: parameter for each in every for parameter in each.parameters}


def _unknown(use: Use, name: str, known: Sequence[str]) -> str:
    if not known:
        return f"no such parameter; {use.backend} takes none"
    near = nearest(name, known)
    return f"no such parameter; did you mean {near!r}?" if near else f"no such parameter; {use.backend} takes {', '.join(sorted(known))}"

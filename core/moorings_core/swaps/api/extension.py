"""Registers the kind BackendSwap and its guard with the API server."""

from moorings_core.kubernetes.api.admission.extensions import ApiExtension
from moorings_core.swaps.api import backend_swap_crd
from moorings_core.swaps.api.backend_swap_guard import DEFINITIONS, SWAPS, BackendSwapGuard

EXTENSION = ApiExtension(
    definitions=(backend_swap_crd.objects,),
    guards=dict.fromkeys((SWAPS, DEFINITIONS), lambda access, cache, user: BackendSwapGuard(access, user)),
)

"""Registers the kind BackendSwap and its guard with the API server."""

from moorings_core.api.access.backend_swap_guard import DEFINITIONS, SWAPS, BackendSwapGuard
from moorings_core.api.admission.extensions import ApiExtension
from moorings_core.api.apiextensions import backend_swap_crd

EXTENSION = ApiExtension(
    definitions=(backend_swap_crd.objects,),
    guards=dict.fromkeys((SWAPS, DEFINITIONS), lambda access, cache, user: BackendSwapGuard(access, user)),
)

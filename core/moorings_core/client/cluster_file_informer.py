"""Informer of the ConfigMap with the cluster file, by which a node's network, proxy, storage and cloud are swapped."""

from moorings_core.config.cluster_map import NAME, NAMESPACE
from moorings_core.ports.client import Client

from .informer import Informer
from .resources import CONFIG_MAPS
from .shared_informer import SharedInformer


def cluster_file_informer(client: Client) -> Informer:
    """Return an informer of that one ConfigMap."""
    return SharedInformer(client, CONFIG_MAPS, NAMESPACE, fields=f"metadata.name={NAME}")

"""`moorings_labs.cli.swap`: the verbs of `moorings swap`."""

from moorings_core.cli import swap as verbs_of_core
from moorings_core.cli.swap_storage import storage

swap = verbs_of_core.command
swap_network_command = verbs_of_core.network
swap_proxy_command = verbs_of_core.proxy
swap_cloud_command = verbs_of_core.cloud
swap_store_command = verbs_of_core.store
swap_storage_command = storage

"""AWS on loopback: moto's server in a thread of the test's process, with rules of AWS that moto lacks.

`double` has the server and what holds for every call, `rules` how a rule looks; `disks`, `balancers`, `network` and `prefixes` are
the rules themselves, `state` tells what exists without ids that differ between runs. Sources: the API's own descriptions in botocore.
"""

from .double import AwsDouble

__all__ = ["AwsDouble"]

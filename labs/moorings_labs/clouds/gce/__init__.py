"""A double of Google Compute Engine for tests and labs: `with GceDouble() as double: ...` serves the API at `double.url`.

Start at `double`. A request goes from `server` through `service` to the common `verbs`, and to the module of its collection, such as
`instances`, `disks` or `networks`. `cloud` holds the project's state, and `faults` makes calls fail.
Google's discovery document says which methods, fields and values there are, so requests are judged by Google's schema. What the
resources do is written here after Google's texts and after what clients report, so it proves less: upstream's own programs run against it,
too (tests/upstream/clouds).

Every call needs the permissions that Google asks for (`authorization`). By default the caller has the documented role of servers.

It is stricter than Google where tests would not notice a mistake: unknown paths get 400 instead of 404, which clients take for "is gone";
fields that only the server writes are refused when something is made; numbers that the schema has as strings have to be strings.
"""

from . import addresses, attachments, backends, disks, endpoints, forwarding, groups, instances, interfaces, networks, pools
from .call import Call
from .double import FOREVER, GceDouble
from .errors import GceError
from .identity import CREATOR, EDITOR, OWNER, SERVER, Caller

BEHAVIOURS = (addresses, attachments, backends, disks, endpoints, forwarding, groups, instances, interfaces, networks, pools)
"""Modules that say what collections do: importing them registers it"""

__all__ = ["BEHAVIOURS", "CREATOR", "EDITOR", "FOREVER", "OWNER", "SERVER", "Call", "Caller", "GceDouble", "GceError"]

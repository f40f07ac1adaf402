"""Names of resources: readable, within a cloud's limits, and different where two resources must not meet."""

import hashlib
import json
import re
from typing import Any

HASH = 10
"""Characters of the hash: one of 10,000 load balancers has another one's name with a probability of 1 in 20,000"""


def name_of(*words: str, facts: Any, limit: int, prefix: str = "k8s") -> str:
    """Return PREFIX-WORDS-HASH in lower case, at most `limit` characters, each of a-z, 0-9 and "-".

    facts: JSON values that have to differ for another name, as the cluster's UID, the Service's, and fields that can't be changed in place.
    """
    digest = hashlib.sha256(json.dumps(facts, sort_keys=True, default=str).encode()).hexdigest()[:HASH]
    room = limit - len(prefix) - len(digest) - 1 - len(words)
    share = max(room // max(len(words), 1), 1)
    kept = [re.sub(r"[^a-z0-9]+", "-", word.lower())[:share].strip("-") for word in words]
    return "-".join(part for part in (prefix, *kept, digest) if part)

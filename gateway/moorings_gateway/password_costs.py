"""The cost of password hashes. HAProxy runs crypt(3) for each of them at every start, and no change is applied meanwhile."""

MAX_NAMESPACE_COST = 16 * 2**12
"""In rounds of bcrypt: 16 users at cost 12, about 4 s of CPU"""
MAX_NODE_COST = 8 * MAX_NAMESPACE_COST
SHA_CRYPT_COST = 64


def cost_of(hashed: str) -> int:
    """Return the cost of a validated hash in rounds of bcrypt; 0 if it is checked without crypt(3)."""
    if hashed.startswith(("{SHA}", "$apr1$")):
        return 0
    return 1 << int(hashed.split("$")[2]) if hashed.startswith("$2") else SHA_CRYPT_COST

"""Parts of ClusterNetworkPolicies, for tests and benchmarks."""

ALL = {"namespaces": {}}


def namespaces(name):
    """A subject or peer: the namespaces with the label ns=name."""
    return {"namespaces": {"matchLabels": {"ns": name}}}


def tcp(port):
    return {"tcp": {"destinationPort": {"number": port}}}


def rule(action, side, peer, *protocols):
    return {"action": action, side: [peer], **({"protocols": list(protocols)} if protocols else {})}


def cluster_policy(name, tier, priority, subject, rules):
    spec = {"tier": tier, "priority": priority, "subject": subject, **rules}
    return {"apiVersion": "policy.networking.k8s.io/v1beta1", "kind": "ClusterNetworkPolicy", "metadata": {"name": name}, "spec": spec}

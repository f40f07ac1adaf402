"""Counts of matching pods: right for every selector, and kept for a limited number of them."""

from moorings_core.kubernetes.scheduler.state.matching_pods import MAX_SELECTORS

from .objects import World, node, pod


class Selector:
    """Of a form that the index can't use: every pod of the namespace has to be compared."""

    requirements = ()

    def __init__(self, app, compared):
        self.app, self.compared = app, compared

    def matches(self, labels):
        self.compared.append(self.app)
        return labels.get("app") == self.app


def counts(world, namespace, app, compared=None):
    selector = Selector(app, [] if compared is None else compared)
    return [int(n) for n in world.columns.matching_pods(namespace, app, selector)[:2]]


def test_a_placed_pod_is_compared_with_recently_used_selectors_of_its_namespace():
    world, compared = World(node("a"), node("b")), []
    for i in range(MAX_SELECTORS + 10):
        counts(world, "d", str(i), compared)
    for i in range(10):
        counts(world, "other", str(i), compared)
    world.put(pod("p", labels={"app": "0"}), "b")
    assert compared == [str(i) for i in range(20, MAX_SELECTORS + 10)]
    assert counts(world, "d", "0") == [0, 1], "counted again after it was forgotten"


def test_counts_follow_pods_and_nodes():
    world = World(node("a"), node("b"))
    assert counts(world, "d", "web") == [0, 0]
    for name, where, namespace in (("p", "a", "d"), ("q", "b", "d"), ("r", "b", "d"), ("p", "b", "other")):
        world.put(pod(name, labels={"app": "web"}, namespace=namespace), where)
    assert (counts(world, "d", "web"), counts(world, "other", "web")) == ([1, 2], [0, 1])
    world.columns.remove_node("b")
    assert (counts(world, "d", "web"), counts(world, "other", "web")) == ([1, 0], [0, 0])
    for i in range(40):  # more than there is room for
        world.columns.set_node(node(f"n{i}"))
    world.columns.set_node(node("b"))
    position = world.columns.index["b"]
    assert world.columns.matching_pods("d", "web", None)[position] == 2

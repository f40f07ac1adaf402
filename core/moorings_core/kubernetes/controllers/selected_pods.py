"""Summaries of the pods that a selector matches, and the objects whose selectors match a pod; neither walks a namespace."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from moorings_core.base.scheme.label_index import ByLabel, BySelector
from moorings_core.base.scheme.selectors import LabelSelector
from moorings_core.client.resources import PODS
from moorings_core.ports.objects import Key, Object, Resource, labels_of, name_of

from .framework import View, summarize
from .framework.summaries import S


class _Selections:
    """The summary of a namespace's pods: it passes each on to the summaries whose selectors match."""

    def __init__(self) -> None:
        self._by_label = ByLabel()
        self._unlabelled: dict[str, Object] = {}
        self._selectors = BySelector(lambda entry: entry["selector"])
        self._entries: dict[Key, Object] = {}

    def add(self, obj: Object) -> None:
        self._by_label.add(obj)
        if not obj["metadata"].get("labels"):
            self._unlabelled[name_of(obj)] = obj
        for name in self._selectors.selecting(labels_of(obj)):
            self._entries[name]["summary"].add(obj)

    def remove(self, obj: Object) -> None:
        self._by_label.remove(obj)
        self._unlabelled.pop(name_of(obj), None)
        for name in self._selectors.selecting(labels_of(obj)):
            self._entries[name]["summary"].remove(obj)

    def selected(self, selector: LabelSelector, view: View) -> list[Object]:
        unlabelled = self._unlabelled if selector.matches({}) else {}
        view.expect_work(self._by_label.candidates(selector) + len(unlabelled))
        return [*self._by_label.selected(selector), *unlabelled.values()]

    def summary(self, name: Key, selector: LabelSelector, kind: Callable[[], Any], view: View) -> Any:
        if name not in self._entries or self._entries[name]["selector"] != selector:
            self.forget(name)
            summary = summarize(self.selected(selector, view), kind)
            self._entries[name] = {"metadata": name._asdict(), "selector": selector, "summary": summary}
            self._selectors.add(self._entries[name])
        return self._entries[name]["summary"]

    def forget(self, name: Key) -> None:
        if name in self._entries:
            self._selectors.remove(self._entries.pop(name))


def selected(view: View, namespace: str, selector: LabelSelector) -> list[Object]:
    """Return the pods of a namespace that a selector matches."""
    return view.summary(PODS, "namespace", namespace, _Selections).selected(selector, view)


def summary(view: View, resource: Resource, key: Key, selector: LabelSelector, kind: Callable[[], S]) -> S:
    """Return a summary of the pods that an object selects. It is kept up to date until `forget`; an object has one kind of summary."""
    found: S = view.summary(PODS, "namespace", key.namespace, _Selections).summary(Key(resource.plural, key.name), selector, kind, view)
    return found


def forget(view: View, resource: Resource, key: Key) -> None:
    """Drop the summary of an object that selects no pods any more."""
    view.summary(PODS, "namespace", key.namespace, _Selections).forget(Key(resource.plural, key.name))


def selecting(
    view: View, resource: Resource, index: str, selector_of: Callable[[Object], LabelSelector], namespace: str, labels: Mapping[str, str]
) -> Sequence[Key]:
    """Return the keys of the objects that select labels; index: one that has them under their namespace."""
    return view.summary(resource, index, namespace, BySelector, selector_of).selecting(labels)

"""Generator of `facts.json` from upstream's Go modules: `python -m moorings_core.base.scheme.generate`, or `make facts`.

`__main__` collects the served `resources`, their OpenAPI `definitions`, their protobuf `messages` and the rules of `omitempty`.
A development tool: nothing at run time imports it. Only facts are taken (names, paths, verbs, types, numbers), no sentence and no
code. Comes in: the module cache of `go`; goes out: one deterministic file in the scheme's folder.
"""

"""The types of Kubernetes objects and of moorings' own kinds, such as `kinds.Service`, with which a type checker verifies keys and values.

They are the `TypedDict`s of the generated stub `kinds.pyi`. At run time each is plain `dict`, so they cost no time and no memory.
Every key is optional, as in the API's JSON. The API group as a prefix tells types of one name apart, as in `DiscoveryV1EndpointPort`.
"""


def __getattr__(name: str) -> type:
    if not name[0].isupper():
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return dict

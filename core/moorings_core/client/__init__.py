"""Async client of the Kubernetes API with two implementations: in process (`api.local_client`) and over HTTPS (`http`, on `transport`
and, for lists and watches, `http2_pool`).

Here too: the resources by name (`resources`), caches that follow a collection (`informer`), leader election, event recording.
No policy of a component may live here. Data comes from the API; informers hand it on as shared, read-only objects.
"""

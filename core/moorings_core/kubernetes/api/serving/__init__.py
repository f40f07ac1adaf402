"""The API over HTTP: the handler, its fast path, and the responses that are streamed or computed.

Start at `handler`; `fast_path` answers the GET of one object. `watch_stream`, `connect` and `network_flows` stream their responses, and
`reviews` and `component_statuses` compute theirs. `open_streams` ends the streams of callers who have lost their access.
"""

"""The API over HTTP: the handler, its fast path, and the responses that are streamed or computed."""

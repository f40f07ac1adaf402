"""The scheme: the API's kinds as data, with their schemas, conversions, wire formats, discovery and shared validation.

Pure: no I/O but reading the facts file. Requests of `api` come in; checked objects and documents go out.
"""

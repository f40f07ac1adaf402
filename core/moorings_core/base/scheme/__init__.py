"""The scheme: the API's kinds as data, with their schemas, conversions, wire formats, discovery and shared validation.

Start at `kinds` and `schema`. Built-in kinds come from `facts`, which reads the file that `generate` writes (`make facts`), and custom
kinds from `custom_resources`. `conversion` handles kinds that are stored in one version and served in several. `validation` and `warnings`
have the checks that kinds share, and `selectors` matches labels and fields. `discovery` and `openapi_*` describe the API to clients, and
`protobuf_*` encode and decode its bodies. The only I/O at run time is reading facts.json.
"""

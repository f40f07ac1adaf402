"""Samples of every stored format, each written by a release's own code. The tests in `tests/unit/stored_data` open them.

- `catalog` lists the releases and the samples.
- `samples/SAMPLE/RELEASE` has the files, which `files` packs and unpacks. Nobody edits them, and their keys protect nothing.
- `copies` hands them to tests.
- `writers` has the programs that run in a release's environment, which `installation` creates.

After a release, add it to the catalog and run `python -m tests.stored_data RELEASE`. A new format needs an entry in the catalog, a
writer and a test.
"""

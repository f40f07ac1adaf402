"""The programs that write samples: `python -m tests.stored_data.writers.WRITER RELEASE DIRECTORY` fills DIRECTORY/SAMPLE.

They run with a release's Python, so `moorings_*` is that release. They import no other test code, which needs the working tree.
"""

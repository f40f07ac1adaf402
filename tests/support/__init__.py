"""Code that several suites share: builders of objects, servers to test against, and doubles.

What only one suite needs stays beside its tests.
"""

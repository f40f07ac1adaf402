"""The released reader accepts only YAML that PyYAML and kubectl read alike."""

import pytest

from moorings_labs.access import plain_yaml


@pytest.mark.parametrize(
    "document",
    ["a: y", "n: 1", "a: on", "a: 0644", "a: 0o17", "a: 1e3", "a: 1_000", "a: 1.5", "a: 1:30", "a: 2026-01-01", "a:", "1: a",
     "{a: 1, a: 2}", "{a: &x [1], b: *x}", "{<<: {a: 1}}", "a: !!binary YQ==", "--- {a: 1}", "a: 1\n...\n", "a: 1\r\n",
     "a: [", "{}\n{}", "a: \udc80"],
)  # fmt: skip
def test_what_readers_may_disagree_on_is_refused(document):
    with pytest.raises(plain_yaml.NotPlain):
        plain_yaml.parse(document)


def test_plain_documents():
    documents = plain_yaml.split('---\na: [10.0.0.1, 1Gi, -3, true, "1e3", "y"]\n---\n# nothing\n---\nb: |\n  text')
    assert list(map(plain_yaml.parse, documents)) == [None, {"a": ["10.0.0.1", "1Gi", -3, True, "1e3", "y"]}, None, {"b": "text\n"}]

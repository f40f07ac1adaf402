"""Compares transcripts of `moorings cloud acceptance`."""

import json


class Transcript:
    def __init__(self, text):
        document = json.loads(text)
        assert document["format"] == 1
        self.text = text
        self.cloud = document["cloud"]
        self.results = {step["name"]: step["result"] for step in document["steps"]}
        self.calls = document["calls"]

    def responses(self):
        """Order and number depend on timing, so only the kinds of response count."""
        return {"{caller}: {operation} {status} {code}".format_map(call).strip() for call in self.calls}

    def beyond(self, other):
        """Return the failed steps and the responses that another transcript lacks."""
        failures = [f"{name} failed" for name, result in self.results.items() if result == "failed" and other.results.get(name) != result]
        return [*failures, *sorted(self.responses() - other.responses())]

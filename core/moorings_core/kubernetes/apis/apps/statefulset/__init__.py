"""The kind StatefulSet: its `strategy` and its `validation`."""

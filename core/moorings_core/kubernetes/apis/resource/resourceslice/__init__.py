"""The kind ResourceSlice: its `strategy` and its `validation`."""

"""Requests at a fixed rate: `load` starts `generator` with a `plan`, and reads its `report`."""

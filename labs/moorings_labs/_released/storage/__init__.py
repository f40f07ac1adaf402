"""Released as `moorings_labs.storage`; its other modules have moved to core."""

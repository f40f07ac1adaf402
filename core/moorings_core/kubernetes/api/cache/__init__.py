"""The watch cache: the newest state of every object, and the recent changes of every collection.

`watch_cache` holds a `collection` for each resource. `cached_pages` serves paged lists, and `shared_parts` saves memory.
"""

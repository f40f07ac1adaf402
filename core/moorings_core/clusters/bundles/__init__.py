"""Bundles: the wheels of moorings and its dependencies for one kind of host, with their hashes.

`repacking` makes wheels of what is installed here, `downloads` fetches those that the hosts need in another build, `building` chooses
between the two, and `bundle` is the result and its file. moorings itself is on no package index, and is never fetched by name.
"""

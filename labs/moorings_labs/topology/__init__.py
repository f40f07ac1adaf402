"""A lab's devices, links, addresses and routes, derived from its cluster file. Pure: `networking` builds what is described here.

`derivation` turns the file into the values of `model`. `routing` computes the paths, and `peering` says how nodes announce addresses.
"""

"""A lab's devices, links, addresses and routes, derived from its cluster file. Pure: `networking` builds what is described here."""

"""What comes with moorings for trying it: finds the topologies and examples, and runs the demo.

`bundled_files` locates labs/topologies and labs/examples, and `cluster_files` finds a file by name. `demo` and `shop_demo` are the tours.
"""

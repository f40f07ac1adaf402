"""The swap of one storage class. `node` runs the drivers in agents, and `server` runs their controllers in the server.

`steps` leads it. `swap_plan` (pure) decides from what existed at the start; `class_objects`, `leftovers` and `class_moves` bring
classes, drivers and volumes to one side of that plan, in either direction. `drift` compares an entry with the real objects.
`forecast`, with `move_forecast` and `write_access`, only reads. `checks`, `data_check` and `trial` come before the class changes.
The commands' parts are `class_swap`, which starts a swap, and `forgetting`, which deletes the former volumes.
"""

"""The swap of one storage class. Only `node` runs in agents.

`steps` leads it. `swap_plan` (pure) decides from what existed at the start; `class_objects`, `driver_set` and `class_moves` bring
classes, drivers and volumes to one side of that plan, in either direction. `drift` compares an entry with the real objects.
"""

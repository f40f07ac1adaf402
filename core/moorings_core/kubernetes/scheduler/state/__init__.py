"""What the scheduler knows of nodes and pods: informers, the node table as numpy columns, and the indexes on it."""

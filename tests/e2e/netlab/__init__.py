"""Labs as networks: nodes as machines, topologies, faults, instruments, pictures and the examples."""

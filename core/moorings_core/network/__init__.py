"""What Nodes say about the pod network: their ranges, addresses and transports. Network backends and swaps both read it."""

"""The proof that `moorings explore` finds faults which its checks know nothing of."""

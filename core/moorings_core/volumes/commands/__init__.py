"""What `moorings volume` and `moorings swap storage` do, all through the API. Moves are planned by `planning.moves`."""

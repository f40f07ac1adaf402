"""What the verbs for running clusters do, on labs and on hosts alike. `cli/` parses their arguments and prints their results."""

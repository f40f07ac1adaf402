"""`moorings check` on labs in which one thing at a time is broken."""

"""`moorings explore`: its judges, the command, and searches on moorings itself."""

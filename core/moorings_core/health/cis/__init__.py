"""The checks of `moorings cis`. They store nothing: they read, ask for reviews, and write as dry runs."""

"""What commands show: results on stdout (`output`), progress on stderr (`progress`); and how they end on signals.

For the verbs of every package and for `operations`. Servers and agents log instead.
"""

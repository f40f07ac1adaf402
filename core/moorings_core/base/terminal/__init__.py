"""What commands show: results on stdout (`output`), progress on stderr (`progress`); and how they end on `signals`.

`plans` describes what a command would change, `plan_output` formats that, and `plan_review` decides whether it is carried out.
`finding_output` prints the results of checks. This package is for commands; servers and agents log instead.
"""

"""Labs on other systems. Each file is one platform, and ends with `moorings check` or with the refusal that names the remedy."""

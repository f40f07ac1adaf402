"""Finds the breaks for which the changelog's first release has an upgrade step."""

import re

HEADING = "### Breaking changes"


def named_in(changelog, version):
    """Return the code spans of the upgrade steps for a version. Those of other versions explain other breaks."""
    section = changelog.partition(f"\n## {version.partition('.dev')[0]}")[2].partition("\n## ")[0]
    steps = section.partition(HEADING)[2].partition("\n### ")[0]
    return set(re.findall(r"`([^`]+)`", steps))


def unexplained(breaks, named):
    """Return the breaks whose item has none of these names."""
    return [each for each in breaks if named.isdisjoint(spellings(each.item))]


def spellings(item):
    """Return the names by which a step may refer to an item. The first is the usual one."""
    kind, _, name = item.partition(" ")
    words = name.split()
    match kind:
        case "python":
            module, _, member = name.partition(":")
            return [member, f"{module}.{member}"] if member else [module]
        case "cli" if words[-1].startswith("-"):
            return [name, words[-1]]  # a flag alone stands for that flag in all commands
        case "cli" if words[-1].startswith("<"):
            return [" ".join(words[:-1])]
        case "cli":
            return [name]
        case "file":
            return [re.sub(r"\(\w+\)", "", name).removeprefix(".")]
        case _:
            return [words[-1]]

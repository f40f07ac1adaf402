"""The interface gate: what the manual of the last release names still works, or the changelog has its upgrade step. See CONTRIBUTING.md.

    releases        the last release; record.json has its interface, so that no history is needed
    manual          finds the Python names that a tree's manual shows
    snapshot        reads the interface of a source tree in a process of its own, with python_names, command_line and cluster_file
    comparison      finds the breaks between a record and a snapshot
    upgrade_steps   finds the breaks that the changelog explains

An interface maps an item, such as "cli moorings up --wait", to facts about it, such as its default.
"""

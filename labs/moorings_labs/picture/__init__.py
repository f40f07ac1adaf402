"""Pictures of a lab: the topology as SVG, the live dashboard, and the timeline of a failed test. Nothing here changes a lab.

    scene (what there is to show) > cards (what each device says) > placement (where) > drawing (SVG)
    live_objects > dashboard_page > dashboard_server          timeline_entries > timeline_page

All markup is built as a tree by `markup`, never by joining strings, so the text of objects stays text.
"""

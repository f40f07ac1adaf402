"""The verbs that labs add to `moorings`, one module a verb.

The exceptions are arguments (`lab_argument`, `image_arguments`, `*options`) and parts of verbs (`load_requests`, `pod_exec`).
Only click is imported until a verb runs, so that `--help` is fast. stdout is data, progress goes to stderr.
"""

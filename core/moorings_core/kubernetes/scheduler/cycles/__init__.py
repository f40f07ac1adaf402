"""The steps for one pod: the scheduling cycle decides, the binding cycle writes, and the failure handler parks or preempts."""

"""The kind Pod, and pod templates. Start at `strategy`; `defaults`, `prepare`, `validation`, `warnings` and `columns` are its parts."""

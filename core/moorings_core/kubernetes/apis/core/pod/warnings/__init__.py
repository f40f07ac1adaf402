"""Warnings about pods and templates. Start at `pod` and `spec`; `containers`, `scheduling` and `volumes` cover one part each."""

"""The kind CronJob: its `strategy`, with `validation` and `schedule_validation`."""

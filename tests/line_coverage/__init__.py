"""Line coverage of the source over test runs, subprocesses included (`make coverage`)."""

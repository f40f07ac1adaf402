"""The state of a lab as a directory of files, for `moorings export logs` and failed tests. Nothing here changes the lab.

`export` writes the directory, with the API's `objects` and the `network_state` of devices and pods.
The lab is probably broken, so every read has a time limit, and what can't be read is reported without stopping the rest.
"""

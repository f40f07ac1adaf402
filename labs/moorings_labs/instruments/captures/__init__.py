"""Packet captures: `capture` starts `recorder`, which writes what its `tap` receives as `pcapng`."""

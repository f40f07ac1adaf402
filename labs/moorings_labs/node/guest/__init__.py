"""Scripts that run inside a bare machine in place of systemd. They import only the standard library and each other."""

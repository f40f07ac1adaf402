"""WireGuard devices: those of the kernel's module (`module`) and of wireguard-go (`userspace`), with one model (`settings`)."""

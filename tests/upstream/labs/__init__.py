"""Labs with upstream's Kubernetes. `--lab-kubernetes` chooses other versions than the newest."""

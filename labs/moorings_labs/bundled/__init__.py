"""What comes with moorings for trying it: finds the topologies and examples, and runs the demo."""

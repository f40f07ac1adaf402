"""The gateway in a lab, as its users meet it."""

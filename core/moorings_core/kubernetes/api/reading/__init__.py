"""Get and list (`reads`) and watch (`watches`), in the version that a client asks for (`version_conversion`)."""

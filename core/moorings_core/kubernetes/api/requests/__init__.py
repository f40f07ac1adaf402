"""What a request asks, and its errors: path, user, options and deadline."""

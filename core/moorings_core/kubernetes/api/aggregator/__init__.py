"""Aggregated API servers: APIServices, and the proxy to the servers behind them."""

"""The server's ways to agents, pods and Services."""

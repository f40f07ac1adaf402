"""Verifies a swap from outside the pod network: what has answered the server before the swap has to answer it afterwards.

`entrances` finds the load balancers, Ingress routes, node ports and host ports in use. `requests` sends the traffic, and `verification`
stores the baseline in the swap and compares with it.
"""

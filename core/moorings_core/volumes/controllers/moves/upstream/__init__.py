"""The switch under upstream's Kubernetes, where a bound claim can't get another volume and no agent stops containers. All of it is pure.

`switch` implements the interface: it holds the claim and deletes its pods. `recreation` creates the claim again from a record, while
`claim_guard` keeps others from doing so. `movers` are pods with a container and an account.
`preflight` refuses what would not be safe, and `owners` tells whether deleted pods come back.
"""

"""Mutating and validating admission webhooks, called over HTTPS.

`configuration` has the webhooks in the cache, `review` encodes AdmissionReviews, `https_transport` sends them,
`dispatch` calls webhooks in order.
"""

from .dispatch import Webhooks
from .https_transport import WebhookClient

__all__ = ["WebhookClient", "Webhooks"]

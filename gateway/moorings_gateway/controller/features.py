"""The features that GatewayClasses claim. `make conformance-gateway` reads them there and runs the tests of each."""

CORE = ("Gateway", "GRPCRoute", "HTTPRoute", "ReferenceGrant", "TCPRoute", "TLSRoute", "UDPRoute")
OF_GATEWAYS = (
    "AddressEmpty", "BackendClientCertificate", "FrontendClientCertificateValidation",
    "FrontendClientCertificateValidationInsecureFallback", "HTTPListenerIsolation", "HTTPSListenerDetectMisdirectedRequests",
    "Infrastructure", "Port8080", "StaticAddresses",
)  # fmt: skip
OF_HTTP_ROUTES = (
    "303RedirectStatusCode", "307RedirectStatusCode", "308RedirectStatusCode", "BackendProtocolH2C", "BackendProtocolWebSocket",
    "BackendRequestHeaderModification", "BackendTimeout", "CORS", "DestinationPortMatching", "HostRewrite", "MethodMatching",
    "NamedRouteRule", "ParentRefPort", "PathRedirect", "PathRewrite", "PortRedirect", "QueryParamMatching", "RequestMirror",
    "RequestMultipleMirrors", "RequestPercentageMirror", "RequestTimeout", "ResponseHeaderModification", "SchemeRedirect",
)  # fmt: skip
OTHERS = ("BackendTLSPolicy", "GRPCRouteNamedRouteRule", "ListenerSet", "TLSRouteModeMixed", "TLSRouteModeTerminate")
FEATURES = sorted((*CORE, *(f"Gateway{each}" for each in OF_GATEWAYS), *(f"HTTPRoute{each}" for each in OF_HTTP_ROUTES), *OTHERS))
EXPERIMENTAL = ("HTTPRouteRetry",)
"""Timeouts and connection errors are retried too, but the suite has no test of their features"""


def features(channel: str) -> list[str]:
    """Return the features with the CRDs of a channel."""
    return sorted((*FEATURES, *EXPERIMENTAL)) if channel == "experimental" else FEATURES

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

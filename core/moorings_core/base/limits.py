"""Limits on what clients and peers may send: each above what users bring, each with a quick refusal that names it.

One module, so that an operator or a reviewer finds every bound in one place. What a value means and where upstream has the same one
stands beside it. Limits of one algorithm's own data (history kept, batch sizes) stay with the algorithm.
"""

MAX_HEADER_BYTES = 64 * 1024
"""Request line and headers of one HTTP request"""

MAX_BODY_BYTES = 3 * 1024 * 1024
"""One request body. Source: k8s.io/apiserver pkg/server/config.go, MaxRequestBodyBytes"""

LARGE_BYTES = 16 * 1024
"""Bodies and stored objects above this are worked on in worker threads. Upstream has a thread for every request"""

LARGE_CACHED_BYTES = 64 * 1024
"""Controllers and the scheduler work on objects above this in a worker thread; work on smaller ones takes some 5 ms at most. Upstream has
threads for all"""

MAX_LARGE_REQUESTS = 2
"""How many of them at once, one of each user: the others wait. Source: none; upstream's priority levels hold 600 requests in all"""

MAX_BODY_DEPTH = 200
"""Objects and lists inside each other in one body. Upstream decodes 10,000 levels and keeps what a kind has fields for (sigs.k8s.io/json
scanner.go, maxNestingDepth); what is stored here can have 254, the bookkeeping of field managers included"""

MAX_JSON_VALUES_AT_ONCE = 15_000
"""Values of a JSON text that are parsed in one go, which holds up all other requests for some 5 ms: 25 ms with 50,000 values that are
objects. More are parsed step by step, ten times as slowly"""

MAX_YAML_IN_PROCESS_BYTES = 4 * 1024
"""A YAML body above this is parsed by a process of its own: the parser would hold up all others. Upstream has threads"""

MAX_YAML_SECONDS = 60
"""Time to parse one YAML body; 3 MB take some seconds. Source: apiserver pkg/server/config.go, RequestTimeout (one minute)"""

MAX_PATCH_OPERATIONS = 10_000
"""Operations of one JSON patch. Source: k8s.io/apiserver pkg/endpoints/handlers/patch.go, maxJSONPatchOperations"""

MAX_PATCH_COPY_BYTES = 3 * 1024 * 1024
"""What the `copy` operations of one JSON patch add. Source: k8s.io/apiserver pkg/server/config.go, JSONPatchMaxCopyBytes"""

MAX_OBJECT_BYTES = 3 * 1024 * 1024
"""One object as it is stored, whatever it was made by. Upstream: what etcd takes in one request, 1.5 MiB (--max-request-bytes)"""

MAX_OBJECT_VALUES = 60_000
"""Fields and list items of one object, its managed fields apart. Work on all of them at once would hold up other requests for more than
50 ms. The largest published object that we know, Argo's Workflow definition, has 35,000. Upstream: what fits into 1.5 MiB"""

MAX_JSON_VALUES = 4 * MAX_OBJECT_VALUES
"""Fields and list items of one body: an object may come back with its managed fields, two for each of its own"""

MAX_EXPRESSION_LENGTH = 100_000
"""Characters of one CEL expression. Source: cel-go parser/parser.go, expressionSizeCodePointLimit"""

MAX_EXPRESSION_CODE_LENGTH = 10 * 1024
"""Characters outside of its texts: the compiler, which nothing interrupts, takes 30 ms for as many. Published rules have some hundred.
Upstream has this limit for device selectors (k8s.io/api resource/v1 types.go, CELSelectorExpressionMaxLength)"""

MAX_EXPRESSION_BRACKETS = 1000
"""Lists, maps and indices among them: empty ones take the square of the time. Upstream has no such limit"""

MAX_EXPRESSION_ERROR_LENGTH = 16 * 1024
"""What is said of an expression that does not compile: each mistake is shown in its line. Upstream shows up to 100 lines as long as this
(cel-go common/error.go, maxSnippetLength)"""

MAX_EXPRESSIONS = 500
"""CEL expressions of one admission policy or webhook configuration. Each takes 0.1 ms to compile, when it is written and when it is first
used, and 15 µs for each write that it is about. Published policies have some ten. Upstream: what fits into 1.5 MiB"""

MAX_EXPRESSIONS_LENGTH = 256 * 1024
"""Characters of them all together: to compile as many takes a second at worst"""

MAX_FIELD_ERRORS = 1000
"""What is wrong with one object that an answer lists. Upstream lists everything"""

MAX_WARNINGS = 4 * 1024
"""Warnings of one answer that are looked at. Source: apiserver pkg/endpoints/filters/warning.go, which sends as many characters"""

MAX_PROXIED_PAGE_BYTES = 16 * 1024 * 1024
"""An HTML page whose links are rewritten on its way through a proxy subresource; a longer one is passed on as it is"""

MAX_WEBHOOK_RESPONSE_BYTES = 8 * 1024 * 1024
"""The answer of an admission webhook, and the least that a conversion webhook may answer"""

MAX_CONVERSION_GROWTH = 4
"""How many times as long as its question the answer of a conversion webhook may be: a list of objects is converted in one"""

MAX_AGGREGATED_RESPONSE_BYTES = 64 * 1024 * 1024
"""What this server itself reads of an aggregated one: discovery, schemas, lists for controllers; answers to users pass through"""

MAX_RESPONSE_BYTES = 512 * 1024 * 1024
"""An answer of the API server that a client of ours keeps as a whole, a list above all, or one event of a watch"""

MAX_ISSUER_DOCUMENT_BYTES = 1024 * 1024
"""The discovery document of an OpenID Connect issuer, and its set of keys"""

MAX_WEBSOCKET_MESSAGE_BYTES = 32 * 1024 * 1024
"""One WebSocket message, in however many frames it comes. Source: golang.org/x/net/websocket, DefaultMaxPayloadBytes"""

MAX_STREAM_HEADER_BYTES = 64 * 1024
"""The headers of one SPDY stream that a client opens: kubectl's have some 100 bytes. moby/spdystream takes 1 MiB a header"""

MAX_DNS_WAITING_QUERIES = 1024
"""DNS queries by UDP that wait for upstream servers on one node. Source: kubeadm's Corefile, forward, max_concurrent 1000"""

MAX_DNS_TCP_CONNECTIONS = 256
"""TCP connections to one node's DNS server. BIND's tcp-clients is 150"""

MAX_DNS_TCP_CONNECTIONS_PER_CLIENT = 64
"""Of them from one address, so that one pod leaves room for the others. Source: RFC 7766, 6.2.2"""

MAX_DNS_PIPELINED_QUERIES = 32
"""Queries of one TCP connection that wait for upstream servers; more are read when one is answered"""

MAX_UNFINISHED_BODY_BYTES = 128 * 1024 * 1024
"""All request bodies together that one server is still receiving; past it the one that has been under way longest is refused with 429"""

MAX_UNAUTHENTICATED_CONNECTIONS = 1000
"""Connections to one server that have shown neither certificate nor valid token; past it the oldest is closed"""

MAX_HANDSHAKES = 4096
"""TLS handshakes at once, 30 kB each; past it further connections wait in the kernel, and the oldest is closed if it is stuck"""

MAX_UNAUTHENTICATED_SECONDS = 32.0
"""How long a connection without credentials may be silent, or take for the head of a request.
Source: k8s.io/apiserver pkg/server/secure_serving.go, ReadHeaderTimeout"""

MAX_CLIENT_SHARE = 0.5
"""What one user may hold of the connections that the server's file descriptors allow; past it the next is refused with 429. Users are
identified by certificate or token, never by address: hundreds of nodes may be behind one"""

MAX_HTTP2_STREAMS = 100
"""Requests at once on one HTTP/2 connection; each counts as a connection in its user's share. Source: k8s.io/apiserver
pkg/server/secure_serving.go, MaxConcurrentStreams"""

# The headers of one HTTP/2 message, compressed or not, and its frames after the first: to decode as many takes some 3 ms
MAX_HTTP2_HEADER_BYTES = 8 * 1024
MAX_HTTP2_CONTINUATIONS = 16

MAX_HTTP2_SETTINGS = 32
"""Different settings of an HTTP/2 peer: h2 stores unknown ones too"""

# Frames of one connection in this time that advance no request: resets, pings, settings, refused requests, unearned window updates
MAX_HTTP2_CONTROL_FRAMES = 1000
HTTP2_CONTROL_SECONDS = 10.0

RESERVED_DESCRIPTORS = 64
"""File descriptors that clients' connections leave free for the server's own files and connections"""

MAX_ENV_FILE_BYTES = 1024 * 1024
"""A file with variables for a container (fileKeyRef). Upstream takes files of any size with lines of 64 KiB"""


MAX_AUDIT_MESSAGE_LENGTH = 4096
"""Characters of one error message in the audit log, and of one of its causes; upstream writes them whole"""

MAX_AUDIT_CAUSES = 20
"""Causes of one error in the audit log"""

MAX_AUDIT_USER_AGENT_LENGTH = 1024
"""Characters of a client's User-Agent in the audit log. Source: k8s.io/apiserver pkg/audit/request.go, maxUserAgentLength"""

MAX_AUDIT_EVENT_BYTES = 4 * 1024 * 1024
"""One event of the audit log: above it requestObject and responseObject are left out. The largest object, MAX_BODY_BYTES, fits in;
upstream's --audit-log-truncate-max-event-size is 100 KiB where truncation is switched on"""

MAX_METRIC_SERIES = 4096
"""Sets of labels of one metric that the API server keeps: its built-in resources have about a thousand"""

# Machines and tasks at once in `moorings simulate`, and those that `moorings what-if` adds: each takes some 2 KB
MAX_PLANNED_NODES = 50_000
MAX_PLANNED_PODS = 1_000_000

# Lines of a trace, and characters of one, after gzip is undone
MAX_TRACE_LINES = 100_000_000
MAX_TRACE_LINE_LENGTH = 16 * 1024

MAX_MANIFEST_BYTES = 32 * 1024 * 1024
"""One file of `moorings what-if --add`"""

MAX_MOVED_FILES = 5_000_000
"""Files and directories of a volume that is moved: the mover keeps some 2.5 KiB of each in memory"""

MAX_MOVED_PATH_BYTES = 4095
"""One path inside such a volume. Source: PATH_MAX of linux/limits.h"""

MAX_LISTED_BACKUPS = 1000
"""Backups in the answer to one RepositoryRequest, the newest ones. Older ones are still found by their ID"""

MAX_BACKUP_SET_CLAIMS = 100
"""Claims that are backed up at one instant. Each needs a mover pod, and a process during a pause"""

MAX_RESTORED_PATHS = 100
"""Paths that one restore selects"""

MAX_BACKUP_PASSWORD_BYTES = 1024
"""The password of a backup repository"""

MAX_RESTIC_FILE_BYTES = 256 * 1024 * 1024
"""A file of machines.restic, unpacked; a build of restic 0.18 has 30 to 60 MiB"""

MAX_RELAYED_FILE_BYTES = 256 * 1024 * 1024
"""A file that restic stores through a server; most have 16 MiB"""

MAX_RESTIC_LINE_BYTES = 64 * 1024 * 1024
"""One line of restic's output: the longest is the list of a repository's backups, with about 1 KiB for each"""

MAX_MOVER_MESSAGE_BYTES = 64 * 1024 * 1024
"""One message between the movers of two nodes: 1 MiB of data, or 2,000 names"""

MAX_MOVER_HANDSHAKES = 16
"""Connections to a mover that have not shown a certificate yet; past it the oldest is closed"""

MAX_CDI_SPEC_BYTES = 4 * 1024 * 1024
"""One CDI spec file that the agent reads in place of the container runtime"""

MAX_DEVICES_WITH_HEALTH = 16384
"""Devices of one DRA driver whose health an agent keeps. Source: upstream's pkg/kubelet/cm/dra/healthinfo.go"""

MAX_HEALTH_MESSAGE_BYTES = 1024
"""The message of a device's health; a longer one is cut. Source: k8s.io/kubelet, pkg/apis/dra-health"""

MAX_CREDENTIAL_PROVIDER_BYTES = 1024 * 1024
"""What an image credential provider prints: a token of ECR has 2 KiB"""

MAX_LAB_SWITCHES = 31
"""With the routers' /24 they fill a /19"""
MAX_LAB_ROUTERS = 48
MAX_LAB_RACKS = 16
MAX_LAB_SPINES = 4
MAX_LAB_ROUTER_LINKS = 100
"""Their /31s end where the addresses of load balancers begin"""
MAX_LAB_ROUTERS_OF_SWITCH = 7
"""Their addresses end where those of nodes begin"""
MAX_LAB_SWITCHES_OF_DEVICE = 8
MAX_LAB_LINKS = 500
MAX_LAB_MANIFESTS = 32
MAX_LAB_IMAGES = 64

MAX_EVENTS = 20_000
"""Events that a cluster keeps; beyond them the oldest are deleted before their hour is over."""
MAX_HEALTH_READINGS = 50_000
"""Workloads, Services and claims whose health a BackendSwap stores, in 15 bytes each"""
MAX_LOSS_OBJECTS = 1000
"""Objects that a BackendSwap names for each loss; it counts the others"""
MAX_REVOKED_GRANTS = 500
"""The latest revocations, which nodes keep for a restore"""
MAX_PROBED_ADDRESSES = 1000
"""Addresses and routes that a swap verifies from outside"""
MAX_CLUSTER_RANGES = 32
"""Entries of network.podCIDRs, and of services.CIDRs, after a swap"""
MAX_SWAP_CHOICE_BYTES = 32 * 1024
"""Parameters and settings of a BackendSwap as JSON: two swaps with two choices each have to fit into annotations"""
MAX_EGRESS_ADDRESSES = 256
"""In one Namespace's annotation"""
# Entries of services.dns.hosts and of rewrites, and addresses of one host
MAX_DNS_NAMES = 500
MAX_DNS_ADDRESSES = 16

MAX_DNS_STUB_DOMAINS = 64
MAX_DNS_STUB_SERVERS = 8
MAX_DNS_ALIASES = 8
"""Rewrites that lead to each other"""
MAX_DNS_NAME_BYTES = 28 * 1024
"""Stub domains, hosts and rewrites together as JSON: they have to fit into MAX_SWAP_CHOICE_BYTES"""

MAX_STORE_BACKUP_BYTES = 1024 * 1024 * 1024
"""The file that `moorings cluster restore` opens in memory"""

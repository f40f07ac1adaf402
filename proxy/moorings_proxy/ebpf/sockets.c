/* Connects TCP sockets of a node to the endpoints of Services at connect(), so that no packet is translated.
 *
 * An address that is in `frontends` is replaced by one of its `backends`. What is not there, or has gone between two looks, is
 * left as it is: nftables serves it, refuses it or drops it. IPv4 addresses are in their IPv6 form, so one map serves both.
 * UDP is left to nftables: a connected socket could not follow its Service to another endpoint, and the answers of an endpoint
 * that two Services share could not be told apart.
 * Source: linux/bpf.h (CGROUP_SOCK_ADDR), bpf-helpers(7).
 */
#include <linux/bpf.h>

#define SECTION(name) __attribute__((section(name), used))
#define MAP(name, kind, entries, key_type, value_type, map_options) \
	struct { \
		int (*type)[kind]; \
		int (*max_entries)[entries]; \
		int (*map_flags)[map_options]; \
		key_type *key; \
		value_type *value; \
	} name SECTION(".maps")

static void *(*lookup)(void *map, const void *key) = (void *)BPF_FUNC_map_lookup_elem;
static long (*update)(void *map, const void *key, const void *value, __u64 flags) = (void *)BPF_FUNC_map_update_elem;
static __u32 (*random)(void) = (void *)BPF_FUNC_get_prandom_u32;
static __u64 (*socket_cookie)(void *context) = (void *)BPF_FUNC_get_socket_cookie;
static __u64 (*netns_cookie)(void *context) = (void *)BPF_FUNC_get_netns_cookie;

enum { TCP = 6, PASS = 1 };

struct address { __u32 words[4]; };
struct frontend { struct address address; __u16 port; __u8 protocol, unused; };
struct choice { __u32 id, count; };
struct slot { __u32 id, number; };
struct backend { struct address address; __u16 port, unused; };
/* A socket and the endpoint that it is connected to. */
struct seen { __u64 cookie; struct address address; __u16 port, unused[3]; };

MAP(frontends, BPF_MAP_TYPE_HASH, 1 << 16, struct frontend, struct choice, BPF_F_NO_PREALLOC);
MAP(backends, BPF_MAP_TYPE_HASH, 1 << 18, struct slot, struct backend, BPF_F_NO_PREALLOC);
/* What a socket asked for, by the endpoint it was led to: for getpeername(). */
MAP(tcp_origins, BPF_MAP_TYPE_LRU_HASH, 1 << 15, struct seen, struct backend, 0);
/* The cookie of the only network namespace whose sockets are translated; 0: all. A mesh's sidecar in a pod needs the Service's address. */
MAP(scope, BPF_MAP_TYPE_HASH, 1, __u32, __u64, 0);

static __attribute__((always_inline)) struct seen seen_by(void *context, const struct address *address, __u16 port)
{
	struct seen seen = { .cookie = socket_cookie(context), .address = *address, .port = port };
	return seen;
}

static __attribute__((always_inline)) int draw(const struct frontend *to, struct backend *chosen)
{
	struct choice *choice = lookup(&frontends, to);
	if (!choice || !choice->count)
		return 0;
	struct slot slot = { .id = choice->id, .number = random() % choice->count };
	struct backend *found = lookup(&backends, &slot);
	if (!found)
		return 0;
	*chosen = *found;
	return 1;
}

static __attribute__((always_inline)) int in_scope(void *context)
{
	__u32 key = 0;
	__u64 *netns = lookup(&scope, &key);
	return netns && (!*netns || *netns == netns_cookie(context));
}

static __attribute__((always_inline)) int lead(void *context, const struct frontend *to, struct backend *chosen)
{
	if (to->protocol != TCP || !in_scope(context) || !draw(to, chosen))
		return 0;
	struct seen endpoint = seen_by(context, &chosen->address, chosen->port);
	struct backend origin = { .address = to->address, .port = to->port };
	update(&tcp_origins, &endpoint, &origin, BPF_ANY);
	return 1;
}

static __attribute__((always_inline)) struct address four(const struct bpf_sock_addr *context)
{
	struct address address = { { 0, 0, __builtin_bswap32(0xffff), context->user_ip4 } };
	return address;
}

static __attribute__((always_inline)) struct address six(const struct bpf_sock_addr *context)
{
	struct address address = { { context->user_ip6[0], context->user_ip6[1], context->user_ip6[2], context->user_ip6[3] } };
	return address;
}

static __attribute__((always_inline)) void write_four(struct bpf_sock_addr *context, const struct address *address, __u16 port)
{
	context->user_ip4 = address->words[3];
	context->user_port = port;
}

static __attribute__((always_inline)) void write_six(struct bpf_sock_addr *context, const struct address *address, __u16 port)
{
	context->user_ip6[0] = address->words[0];
	context->user_ip6[1] = address->words[1];
	context->user_ip6[2] = address->words[2];
	context->user_ip6[3] = address->words[3];
	context->user_port = port;
}

#define THERE(hook, family) \
	SECTION("cgroup/" #hook) int hook(struct bpf_sock_addr *context) \
	{ \
		struct frontend to = { .address = family(context), .port = context->user_port, .protocol = context->protocol }; \
		struct backend chosen; \
		if (lead(context, &to, &chosen)) \
			write_##family(context, &chosen.address, chosen.port); \
		return PASS; \
	}

#define BACK(hook, family) \
	SECTION("cgroup/" #hook) int hook(struct bpf_sock_addr *context) \
	{ \
		struct address from = family(context); \
		struct seen endpoint = seen_by(context, &from, context->user_port); \
		struct backend *origin = lookup(&tcp_origins, &endpoint); \
		if (origin) \
			write_##family(context, &origin->address, origin->port); \
		return PASS; \
	}

THERE(connect4, four)
THERE(connect6, six)
BACK(getpeername4, four)
BACK(getpeername6, six)

char _license[] SECTION("license") = "GPL";

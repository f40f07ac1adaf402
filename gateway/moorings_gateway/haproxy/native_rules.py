"""HAProxy's rules for the entries of `native_entries`. They are fixed, so that changing an annotation takes no reload.

They decide only what is certain. A refused client, an OPTIONS request and an unusual path go on to Lua, so a request is changed only
in its slot, when that can no longer happen. Source: HAProxy 2.6's configuration.txt, sections 4.2 and 7.3.
"""

from .native_entries import CORS_HEADERS, ORIGINS, RANGES, REDIRECT_CODES

UNUSUAL_PATH = r"'/[./]|\.\.|[^\w/!$&\x27()*+,;=:@\[\].~-]|^.{4096}'"
"""One that has to be normalized or escaped, or that might outgrow a buffer when it is rewritten"""
CLIENT = "set-var(sess.client) src,hex,regsub(^0{20}FFFF,),regsub(^.{32}$,6\\\\0),regsub(^.{8}$,4\\\\0)"
"""The family and the digits of the address. A dual-stack load balancer names an IPv4 client as ::ffff:a.b.c.d"""
FORWARD = f"""\
  acl plain var(txn.entry) -m beg http
  acl bounded var(txn.entry) -m beg +
  acl admitted var(txn.entry),field(5,|),concat(,sess.client),map_beg({RANGES}) -m str allow
  acl http2 req.ver 2.0
  acl has_length req.fhdr(content-length) -m found
  acl chunked req.fhdr(transfer-encoding) -m found
  acl upgrade req.fhdr(upgrade) -m found
  http-request track-sc0 var(txn.entry),field(2,|) table routes if {{ var(txn.entry) -m beg http + > }}
  http-request allow if plain
  http-request set-var(txn.entry) str(-) unless !{{ var(txn.entry) -m beg ++ }} || admitted !METH_OPTIONS
  http-request allow if bounded !http2 !has_length !chunked
  http-request set-var(req.bytes,ifnotempty) var(txn.entry),field(4,|) if bounded
  http-request allow if bounded !{{ var(req.bytes) -m found }}
  http-request allow if bounded !chunked {{ req.fhdr(content-length),sub(req.bytes) -m int le 0 }}
  http-request wait-for-body time 1m at-least 1 if bounded http2 !has_length METH_GET !upgrade
  http-request allow if bounded http2 !has_length METH_GET !upgrade {{ req.body_len eq 0 }}
"""
"""A body that is not known to fit is left to actions.lua"""
REDIRECT = """\
  acl redirected var(txn.entry) -m beg >
  http-request set-var(txn.entry) str(-) if redirected http2 has_length
  http-request set-var(req.uri) pathq if redirected { var(txn.entry) -m end |uri }
""" + "".join(
    f"  http-request return status {code} hdr location %[var(txn.entry),field(3,|),url_dec,concat(,req.uri)]"
    f" if {{ var(txn.entry) -m beg >{code} }}\n"
    for code in REDIRECT_CODES
)
"""responses.lua reads the body of an HTTP/2 request before it answers"""
REPLACE_PREFIX = r"regsub(\"^(?:[^|]*+[|]){6}([^|]*+)[|](?:!.*|([^|]*+)[|]=\\2)\",\\1,i)"
"""Turns an entry with the path appended into the new path. No converter of HAProxy 2.6 cuts at a variable position"""
IN_SLOT = f"""\
  http-request set-path /%[var(txn.entry),concat(,txn.path),{REPLACE_PREFIX},ltrim(/)] if {{ var(txn.entry) -m end = }}
  http-request set-var(txn.cors,ifnotempty) var(txn.entry),field(6,|)
  http-request set-var(txn.granted) req.fhdr(origin),concat(|,txn.cors),map({ORIGINS})
  http-request set-var(txn.granted) var(txn.cors),map({ORIGINS}) if !{{ var(txn.granted) -m found }} {{ req.fhdr(origin) -m found }}
  http-response add-header vary Origin if {{ var(txn.cors) -m found }}
""" + "".join(
    f"  http-response set-header {name} %[var(txn.granted),field({number},|),url_dec] if {{ var(txn.granted) -m sub <{number} }}\n"
    for number, name in enumerate(CORS_HEADERS, 2)
)


def frontend_rules(scheme: str, *, has_trusted_proxies: bool) -> str:
    """Return the rules that follow the lookup of an entry. A proxy's requests each have their own client and scheme."""
    if not has_trusted_proxies:
        return FORWARD + REDIRECT
    other_scheme = f"{{ var(txn.entry) -m beg ++ > }} !{{ var(txn.scheme,{scheme}) -m str {scheme} }}"
    rules = f"  http-request set-var(txn.entry) str(-) if {other_scheme}\n  http-request {CLIENT} if {{ var(txn.entry) -m beg ++ }}\n"
    return (rules + FORWARD + REDIRECT).replace("sess.client", "req.digits")

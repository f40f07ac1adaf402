-- The client behind trusted proxies: the last address in X-Forwarded-For that is not itself a trusted proxy.
-- req.origin stays unset if an entry up to there is not an address, and the request gets 400.
local subrequests = require("subrequests")
local trusted = Map.new("trusted.map", Map._ip)
local SCHEMES = { http = "http", https = "https", ws = "http", wss = "https" }
local PORTS = { http = "80", https = "443" }
local MAX_HOPS = 32

local function address_in(entry)
  local text = entry:match("^%[([%x:.]+)%]:?%d*$") or entry:match("^(%d+%.%d+%.%d+%.%d+):?%d*$") or entry:match("^%x*:[%x:.]+$")
  text = text and (text:lower():match("^::ffff:(%d+%.[%d.]+)$") or text)
  return text and core.parse_addr(text) and text
end

return function(txn)
  local client = txn.sf:src()
  local count = txn.f:req_hdr_cnt("x-forwarded-for")
  for hop = 1, count do
    client = hop <= MAX_HOPS and address_in(txn.sf:req_hdr("x-forwarded-for", count - hop + 1))
    if not client then return end
    if not trusted:lookup(client) then break end
  end
  local scheme = SCHEMES[txn.sf:req_hdr("x-forwarded-proto"):lower()]
  -- An authentication request has its client's address and scheme, but needs the rules for HTTPS.
  if scheme and not subrequests.is_own(txn) then
    txn:set_var("txn.scheme", scheme)
    txn:set_var("req.port", PORTS[scheme])
  end
  txn:set_var("req.origin", client)
end

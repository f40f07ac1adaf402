-- The actions of a rule, in the order of model.py. Each returns nothing, or the status and headers with which the request ends.
local matching, passwords = require("matching"), require("passwords")
local responses, subrequests = require("responses"), require("subrequests")
local M = {}
local BURST_SECONDS = 5

local function in_ranges(txn, ranges)
  if not ranges.parsed then
    local parsed = {}
    for index, range in ipairs(ranges) do parsed[index] = core.parse_addr(range) end
    ranges.parsed = parsed
  end
  -- A dual-stack load balancer names an IPv4 client as ::ffff:a.b.c.d in its PROXY header.
  local source = txn.sf:src()
  local client = core.parse_addr(source:match("^::ffff:(%d+%.[%d.]+)$") or source)
  for _, range in ipairs(ranges.parsed) do
    if core.match_addr(client, range) then return true end
  end
  return false
end

-- HAProxy's list of groups ends before the first that took no part in the match.
local function substituted(txn, request, template, unsafe)
  if not template:find("$", 1, true) then return template end
  local rule = request.rule
  local groups = rule.compiled and select(2, rule.compiled:match(request.path)) or {}
  return (template:gsub("%$(%d)", function(digit)
    local group = groups[digit + 1] or (rule.compiled and txn.c:regsub(request.path, matching.REGEX_OPTIONS .. rule.path .. ".*", "\\" .. digit))
    return matching.escape(group or "", unsafe)
  end))
end

-- Returns the two parts of a rewrite-target. The request's query is appended unless the template ends with "?".
local function rewritten(txn, request, template)
  local path, query = template:gsub("%?$", ""):match("^([^?]*)%??(.*)$")
  local original = template:sub(-1) == "?" and "" or txn.sf:query()
  query = substituted(txn, request, query, "[^%w/._~-]")
  query = query .. ((query ~= "" and original ~= "") and "&" or "") .. original
  return substituted(txn, request, path, responses.UNSAFE_IN_PATH), query ~= "" and "?" .. query or ""
end

local function rewrite_target(txn, request, template)
  local path, query = rewritten(txn, request, template)
  -- "/files(.*)" captures "../admin" of the normal path /files../admin, which would lead out of the target's directory.
  if ("/" .. path .. "/"):find("/../", 1, true) and not template:find("/..", 1, true) then return 400 end
  local origin = txn.sf:url():match("^%a+://[^/?]*") or ""
  assert(txn.http:req_set_uri(origin .. (path:sub(1, 1) == "/" and "" or "/") .. path .. query), "the rewritten URL is too long")
end

local function too_long(txn, _, limit)
  if tonumber(txn.f:req_fhdr("content-length") or 0) > limit then return 413 end
end

local function is_read(txn)
  return txn.sf:method() == "GET" or txn.sf:method() == "HEAD"
end

-- No header of HTTP/2 announces a body. Counting takes a hop more, so a GET waits for its end or first byte, and is counted only then.
function M.may_hide_body(txn)
  return txn.sf:req_ver() == "2.0" and is_read(txn) and not txn.f:req_fhdr("upgrade")
end

local function may_have_body(txn)
  if M.may_hide_body(txn) then return txn.f:req_body_len() > 0 end
  return txn.f:req_fhdr("transfer-encoding") or (txn.sf:req_ver() == "2.0" and not is_read(txn))
end

local STEPS = {
  { "limits", function(txn, _, limits)
    if limits.connections and txn.f:sc1_conn_cur() > limits.connections then return 429 end
    if limits.second and txn.f:sc1_gpc0_rate() >= limits.second * BURST_SECONDS then return 429, { ["retry-after"] = "1" } end
    if limits.minute and txn.f:sc1_gpc1_rate() >= limits.minute then return 429, { ["retry-after"] = "60" } end
    txn.f:sc1_inc_gpc0()
    txn.f:sc1_inc_gpc1()
  end },
  { "status", function(_, _, status) return status end },
  { "deny", function(txn, _, ranges) if in_ranges(txn, ranges) then return 403 end end },
  { "allow", function(txn, _, ranges) if not in_ranges(txn, ranges) then return 403 end end },
  { "cors", function(txn, request, cors)
    local is_preflight
    request.cors, is_preflight = responses.cors(txn, cors)
    if is_preflight then return 204 end
  end },
  { "redirect", function(txn, request, redirect)
    if redirect.rewrites then
      return 302, { location = table.concat({ rewritten(txn, request, responses.expand(txn, request, redirect.url)) }) }
    end
    return redirect.statusCode or 302, { location = responses.location(txn, request, redirect) }
  end },
  { "maxLength", too_long },
  { "maxBody", function(txn, request, limit)
    if txn.f:req_fhdr("content-length") then return too_long(txn, request, limit) end
    if may_have_body(txn) then request.counted = limit end
  end },
  { "basicAuth", function(txn, request, auth)
    if not passwords.is_authenticated(txn, auth) then
      return 401, { ["www-authenticate"] = 'Basic realm="' .. auth.realm:gsub('["\\]', "\\%0") .. '"' }
    end
    request.authorization = txn.f:req_fhdr("authorization")
    txn.http:req_del_header("authorization")
  end },
  { "externalAuth", subrequests.authorize },
  { "rewrite", function(txn, request, rewrite)
    if rewrite.hostname then txn.http:req_set_header("host", rewrite.hostname) end
    if rewrite.path then assert(txn.http:req_set_path(responses.modified_path(request, rewrite.path)), "the new path is too long") end
    if rewrite.template then return rewrite_target(txn, request, rewrite.template) end
  end },
  { "requestHeaders", function(txn, _, filter) responses.modify(txn.http, "req", filter) end },
  { "mirrors", function(txn, request, mirrors)
    request.mirrors = table.move(mirrors, 1, #mirrors, #(request.mirrors or {}) + 1, request.mirrors or {})
    txn:set_var("req.mirrors", true)
  end },
  { "affinity", function(txn, request, affinity)
    request.server = txn.f:req_cook(affinity.name)
    if request.server then txn:set_var("txn.server", request.server) end
  end },
  { "timeout", function(txn, request, milliseconds)
    request.timeout = milliseconds
    txn:set_var("txn.timeout", milliseconds)
  end },
}

function M.on_request(txn, request, actions)
  if next(actions) == nil then return end
  for _, step in ipairs(STEPS) do
    if actions[step[1]] then
      local status, headers = step[2](txn, request, actions[step[1]])
      if status then return status, headers end
    end
  end
  if request.cookies or actions.cors or actions.affinity or actions.responseHeaders then txn:set_var("txn.respond", true) end
end

function M.on_response(txn, request, actions)
  local affinity, server = actions.affinity, txn:get_var("res.server") or txn.sf:srv_name()
  if affinity and server ~= request.server then
    local secure = (affinity.secure or request.scheme == "https") and "; Secure" or ""
    local path = "; Path=" .. (affinity.path or "/")
    txn.http:res_add_header("set-cookie", affinity.name .. "=" .. server .. path .. affinity.attributes .. secure)
  end
  for name, value in pairs(actions.cors and request.cors or {}) do
    if name == "vary" then txn.http:res_add_header(name, value) else txn.http:res_set_header(name, value) end
  end
  if actions.responseHeaders then responses.modify(txn.http, "res", actions.responseHeaders) end
end

return M

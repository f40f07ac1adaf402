-- The gateway's own answers, and headers for the endpoints' answers: redirects, CORS (GEP-1767), header modifiers.
local matching = require("matching")
local M = {}
-- What nginx escapes in a rewritten path.
M.UNSAFE_IN_PATH = "[^%w/!$&'()*+,;=:@%[%]._~-]"
local NONE = {}
local MAX_DISCARDED, PIECE = 256 * 1024 * 1024, 16384
local DEFAULT_PORTS = { http = 80, https = 443 }
local REASONS = {
  [401] = "Unauthorized", [403] = "Forbidden", [404] = "Not Found", [413] = "Content Too Large", [421] = "Misdirected Request",
  [414] = "URI Too Long", [431] = "Request Header Fields Too Large",
  [429] = "Too Many Requests", [500] = "Internal Server Error", [503] = "Service Unavailable",
}

local function fill(reply, method, request, status, headers)
  reply:set_status(status)
  for _, each in ipairs({ request.cors or NONE, headers or NONE }) do
    for name, value in pairs(each) do reply:add_header(name, value) end
  end
  for _, cookie in ipairs(request.cookies or NONE) do reply:add_header("set-cookie", cookie) end
  if not REASONS[status] then return "" end
  reply:add_header("content-type", "text/plain")
  return method == "HEAD" and "" or status .. " " .. REASONS[status] .. "\n"
end

-- HAProxy 2.6 cancels a stream of HTTP/2 that it answers early, and clients such as curl then drop the answer. So the body is read first.
function M.answer(txn, request, status, headers)
  local length = txn.sf:req_ver() == "2.0" and tonumber(txn.f:req_fhdr("content-length") or "") or 0
  if length > 0 and length <= MAX_DISCARDED then
    request.status, request.headers = status, headers
    return txn:set_var("txn.discard", true)
  end
  local reply = txn:reply()
  local body = fill(reply, txn.sf:method(), request, status, headers)
  if body ~= "" then reply:set_body(body) end
  txn:done(reply)
end

function M.answer_after_body(applet)
  local request = applet:get_priv()
  repeat until #applet:receive(PIECE) < PIECE
  local body = fill(applet, applet.method, request, request.status, request.headers)
  applet:add_header("content-length", #body)
  applet:start_response()
  applet:send(body)
end

function M.modify(http, side, filter)
  for _, each in ipairs(filter.set or NONE) do http[side .. "_set_header"](http, each.name:lower(), each.value) end
  for _, each in ipairs(filter.add or NONE) do http[side .. "_add_header"](http, each.name:lower(), each.value) end
  for _, name in ipairs(filter.remove or NONE) do http[side .. "_del_header"](http, name:lower()) end
end

function M.uri(txn, path)
  local query = txn.f:query()
  return path .. ((query and query ~= "") and "?" .. query or "")
end

-- nginx's variables in a URL; the controller has refused all others.
function M.expand(txn, request, text)
  local uri, host = M.uri(txn, request.raw_path), txn.sf:req_fhdr("host")
  return (text:gsub("%$([%w_]+)", {
    host = request.host, http_host = host, best_http_host = host, scheme = request.scheme, request_method = txn.sf:method(),
    request_uri = uri, escaped_request_uri = matching.escape(uri, "[^%w._~-]"),
  }))
end

-- The rest of a path keeps its spelling unless the prefix was spelled otherwise, too.
function M.modified_path(request, modifier)
  if not modifier then return request.raw_path end
  if modifier.type == "ReplaceFullPath" then return matching.escape("/" .. modifier.replaceFullPath:gsub("^/", ""), "[^!-~]") end
  local prefix = matching.normalized(request.rule.path):gsub("/$", "")
  local is_plain = request.raw_path:sub(1, #prefix) == prefix and not (request.raw_path:find("/%.") or request.raw_path:find("%%2[eE]"))
  local rest = is_plain and request.raw_path:sub(#prefix + 1) or matching.escape(request.path:sub(#prefix + 1), M.UNSAFE_IN_PATH)
  local path = matching.escape((modifier.replacePrefixMatch:gsub("/$", "")), "[^!-~]") .. rest
  return path:sub(1, 1) == "/" and path or "/" .. path
end

function M.location(txn, request, redirect)
  if redirect.url then return M.expand(txn, request, redirect.url) end
  local scheme = redirect.scheme or request.scheme
  local port = redirect.port or (redirect.scheme and DEFAULT_PORTS[scheme]) or request.frontend.port
  local authority = (redirect.hostname or request.host) .. (port == DEFAULT_PORTS[scheme] and "" or ":" .. port)
  return scheme .. "://" .. authority .. M.uri(txn, M.modified_path(request, redirect.path))
end

local function allowed_origin(cors, origin)
  for _, allowed in ipairs(cors.allowOrigins or NONE) do
    if allowed == "*" then return cors.literalWildcard and "*" or origin end
    local before, after = allowed:match("^(.*)%*(.*)$")
    if allowed == origin then return origin end
    if before and #origin > #before + #after and origin:sub(1, #before) == before and origin:sub(#origin - #after + 1) == after then
      return origin
    end
  end
end

local function listed(values, asked)
  if not values or #values == 0 then return nil end
  return values[1] == "*" and asked or table.concat(values, ", ")
end

-- Returns the headers for the answer, and whether the request is a preflight.
function M.cors(txn, cors)
  local origin, method = txn.f:req_fhdr("origin"), txn.f:req_fhdr("access-control-request-method")
  local is_preflight = origin and method and txn.sf:method() == "OPTIONS"
  local allowed = origin and allowed_origin(cors, origin)
  if not allowed then return { vary = "Origin" }, is_preflight end
  return {
    ["vary"] = "Origin",
    ["access-control-allow-origin"] = allowed,
    ["access-control-allow-credentials"] = cors.allowCredentials and "true" or nil,
    ["access-control-allow-methods"] = listed(cors.allowMethods, method),
    ["access-control-allow-headers"] = listed(cors.allowHeaders, txn.f:req_fhdr("access-control-request-headers")),
    ["access-control-expose-headers"] = listed(cors.exposeHeaders),
    ["access-control-max-age"] = is_preflight and tostring(cors.maxAge or 5) or nil,
  }, is_preflight
end

return M

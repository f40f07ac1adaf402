-- The gateway's own requests: to an authentication service, and to mirrors. They go by the frontend `internal` to a slot.
local responses = require("responses")
local M = {}
local METHODS = { GET = "get", HEAD = "head", POST = "post", PUT = "put", DELETE = "delete" }
local HOP = { ["content-length"] = true, ["transfer-encoding"] = true, connection = true, upgrade = true, expect = true, te = true }
local TIMEOUT, MAX_MIRRORED = 10000, 1000
local INGRESS_HTTPS = "ingress443"
local SUBREQUEST_PORT = 1
-- HAProxy's client copies the headers into an array of tune.http.maxhdr (200) entries without a check: more would crash the process.
local MAX_HEADERS = 180
local MAX_BYTES = 31 * 1024
local LONG_URL = 8 * 1024
local mirrored = 0

-- HAProxy numbers the values of a header from 0.
local function listed(values)
  local list = {}
  for index = 0, values and #values or -1 do list[#list + 1] = values[index] end
  return list
end

local function headers_of(txn)
  local headers = {}
  for name, values in pairs(txn.http:req_get_headers()) do
    if not HOP[name] and name:sub(1, 11) ~= "x-moorings-" then headers[name] = listed(values) end
  end
  return headers
end

-- CGI-style servers read X_User and X-User as one name.
local function canonical(name)
  return (name:lower():gsub("%W", "-"))
end

local function fits(uri, headers)
  local count, bytes = 0, #uri
  for name, values in pairs(headers) do
    for _, value in ipairs(values) do count, bytes = count + 1, bytes + #name + #value + 8 end
  end
  return count <= MAX_HEADERS and bytes <= MAX_BYTES
end

-- Returns nothing if the request is too large to be sent.
local function send(slot, method, uri, headers, timeout, body)
  local given = { ["x-moorings-slot"] = { slot } }
  for name, values in pairs(headers) do given[name] = values end
  if not fits(uri, given) then return nil end
  local client = core.httpclient()
  local ok, answer = pcall(client[METHODS[method] or "get"], client, {
    url = "http://127.0.0.1" .. uri, dst = "unix@/internal.sock", headers = given, body = body, timeout = timeout,
  })
  return ok and answer or { status = 0 }
end

-- A URL that names no Service goes through the frontend, where its host's own rules apply.
-- Of the Ingresses' two frontends, that for HTTPS has the backends of all hosts: the other may only redirect.
local function ask(txn, request, auth)
  local headers = {
    ["host"] = { responses.expand(txn, request, auth.host) },
    ["authorization"] = request.authorization and { request.authorization },
    ["x-original-url"] = { responses.expand(txn, request, "$scheme://$http_host$request_uri") },
    ["x-original-method"] = { txn.sf:method() },
    ["x-auth-request-redirect"] = { responses.expand(txn, request, auth.redirect) },
    ["x-moorings-client"] = { txn.sf:src() },
    ["x-moorings-timeout"] = { tostring(auth.timeout) },
  }
  local own = {}
  for name in pairs(headers) do own[name] = true end
  for name, values in pairs(headers_of(txn)) do
    if not own[canonical(name)] then headers[name] = values end
  end
  local slot = auth.slot or "auth" .. (request.frontend.ingress and INGRESS_HTTPS or request.id)
  -- The slot has to time out first, because the client would try again three times.
  return send(slot, auth.method, responses.expand(txn, request, auth.path), headers, auth.timeout + TIMEOUT)
end

local function replace_headers(txn, names, headers)
  local replaced = {}
  for _, name in ipairs(names) do replaced[canonical(name)] = true end
  for name in pairs(txn.http:req_get_headers()) do
    if replaced[canonical(name)] then txn.http:req_del_header(name) end
  end
  for _, name in ipairs(names) do
    for _, value in ipairs(listed(headers[name:lower()])) do txn.http:req_add_header(name:lower(), value) end
  end
end

function M.is_own(txn)
  return txn.f:dst_port() == SUBREQUEST_PORT
end

-- Returns nothing where the request may pass, else status and headers of the answer. Source: nginx's ngx_http_auth_request_module
function M.authorize(txn, request, auth)
  if M.is_own(txn) then return 500 end -- the URL leads to a protected rule, which would ask again without end
  local answer = ask(txn, request, auth)
  if not answer then return #txn.sf:pathq() > LONG_URL and 414 or 431 end
  local headers = answer.headers or {}
  request.cookies = headers["set-cookie"] and listed(headers["set-cookie"])
  if answer.status == 401 and auth.signin then
    return 302, { location = responses.expand(txn, request, auth.signin) }
  elseif answer.status == 401 or answer.status == 403 then
    return answer.status, { ["www-authenticate"] = listed(headers["www-authenticate"])[1] }
  elseif answer.status < 200 or answer.status > 299 then
    return 500
  end
  replace_headers(txn, auth.responseHeaders, headers)
end

-- HAProxy's client has five methods, and a request is copied from its buffer: other methods and longer bodies are not mirrored.
function M.mirror(txn, mirrors)
  local method, body, uri = txn.sf:method(), txn.sf:req_body(), txn.sf:pathq()
  if not METHODS[method] or txn.f:req_fhdr("transfer-encoding") or #body ~= tonumber(txn.f:req_fhdr("content-length") or 0) then return end
  local headers = headers_of(txn)
  for _, mirror in ipairs(mirrors) do
    if mirrored < MAX_MIRRORED and math.random() < mirror.share then
      mirrored = mirrored + 1
      core.register_task(function()
        send(mirror.slot, method, uri, headers, TIMEOUT, body ~= "" and body or nil)
        mirrored = mirrored - 1
      end)
    end
  end
end

return M

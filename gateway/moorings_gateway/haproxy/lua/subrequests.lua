-- The gateway's own requests: to an authentication service, and to mirrors. They go by the frontend `internal` to a slot.
local matching, responses, rules = require("matching"), require("responses"), require("rules")
local M = {}
local METHODS = { GET = "get", HEAD = "head", POST = "post", PUT = "put", DELETE = "delete" }
local HOP = { ["content-length"] = true, ["transfer-encoding"] = true, connection = true, upgrade = true, expect = true, te = true }
local TIMEOUT, MAX_MIRRORED = 10000, 1000
local INGRESS_HTTPS = "ingress443"
local mirrored = 0

local function headers_of(txn)
  local found = {}
  for name, values in pairs(txn.http:req_get_headers()) do
    if not HOP[name] and name:sub(1, 11) ~= "x-moorings-" then
      found[name] = {}
      for index = 0, #values do found[name][index + 1] = values[index] end
    end
  end
  return found
end

local function send(slot, method, uri, headers, body)
  local given = { ["x-moorings-slot"] = { slot } }
  for name, values in pairs(headers) do given[name] = values end
  local client = core.httpclient()
  local ok, answer = pcall(client[METHODS[method] or "get"], client, {
    url = "http://127.0.0.1" .. uri, dst = "unix@/internal.sock", headers = given, body = body, timeout = TIMEOUT,
  })
  return ok and answer or { status = 0 }
end

-- A URL that names no Service is looked up in the frontend's own rules; their actions are not applied.
-- A rule that itself asks for authorization is not used: it is the protected application, whose 200 would let everybody in.
-- Of the Ingresses' two frontends, that for HTTPS has the backends of all hosts: the other may only redirect.
local function slot_of(txn, request, auth, host, path)
  if auth.slot then return auth.slot end
  host = host:lower():gsub(":%d+$", "")
  local id = request.frontend.ingress and INGRESS_HTTPS or request.id
  local frontend = rules.get("@" .. id)
  local listener = frontend and matching.listener(frontend, host)
  local rule = listener and matching.rule(txn, id, frontend, listener, host, matching.normalized(path:match("^[^?]*")))
  return rule and not rule.actions.externalAuth and matching.backend(rule).slot
end

local function first(answer, name)
  local values = answer.headers and answer.headers[name:lower()]
  return values and (values[0] or values[1])
end

-- Returns nothing where the request may pass, else status and headers of the answer. Source: nginx's ngx_http_auth_request_module
function M.authorize(txn, request, auth)
  local host, path = responses.expand(txn, request, auth.host), responses.expand(txn, request, auth.path)
  local slot, headers = slot_of(txn, request, auth, host, path), headers_of(txn)
  if not slot then return 500 end
  headers["x-original-url"] = { responses.expand(txn, request, "$scheme://$http_host$request_uri") }
  headers["x-original-method"] = { txn.sf:method() }
  headers["x-auth-request-redirect"] = { responses.expand(txn, request, auth.redirect) }
  headers["host"] = { host }
  local answer = send(slot, auth.method, path, headers)
  if answer.status == 401 and auth.signin then
    return 302, { location = responses.expand(txn, request, auth.signin), ["set-cookie"] = first(answer, "set-cookie") }
  elseif answer.status == 401 or answer.status == 403 then
    return answer.status, { ["www-authenticate"] = first(answer, "www-authenticate") }
  elseif answer.status < 200 or answer.status > 299 then
    return 500
  end
  for _, name in ipairs(auth.responseHeaders) do
    txn.http:req_del_header(name:lower())
    local values = answer.headers[name:lower()] or {}
    for index = 0, #values do
      if values[index] then txn.http:req_add_header(name:lower(), values[index]) end
    end
  end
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
        send(mirror.slot, method, uri, headers, body ~= "" and body or nil)
        mirrored = mirrored - 1
      end)
    end
  end
end

return M

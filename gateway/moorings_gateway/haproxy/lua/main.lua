-- The actions that frontends.py names. txn.entry is SLOT|ROUTE; a request whose action fails has no slot there, and gets 503.
-- Source: HAProxy 2.6's Lua API.
local actions, matching = require("actions"), require("matching")
local responses, rules = require("responses"), require("rules")
local subrequests = require("subrequests")
local NONE = {}
local INGRESS = { http = "ingress80", https = "ingress443" }
math.randomseed(core.now().usec + core.thread * 1000000)

local function route(txn, id, protocol)
  -- A trusted proxy may have ended TLS. Ingresses then apply their rules for HTTPS, or the redirect to HTTPS would loop.
  local scheme = txn:get_var("txn.scheme") or protocol
  if id == INGRESS[protocol] then id, protocol = INGRESS[scheme], scheme end
  local frontend, host, raw_path = rules.get("@" .. id), txn:get_var("txn.host") or "", txn:get_var("txn.path") or "/"
  local request = { id = id, frontend = frontend, host = host, raw_path = raw_path, scheme = scheme }
  local listener, server_name = matching.listener(frontend, host), txn.sf:ssl_fc_sni():lower()
  if listener and server_name ~= "" and server_name ~= host and listener ~= matching.listener(frontend, server_name) then
    request.status = 421
  elseif listener and listener.valid and listener.protocol == protocol:upper() then
    request.path = matching.normalized(raw_path)
    request.rule = matching.rule(txn, id, frontend, listener, host, request.path)
  end
  txn:set_priv(request)
  txn:set_var("req.lua", true)
  txn:set_var("txn.entry", "-|" .. (request.rule and request.rule.route or ""))
  if request.rule and request.rule.actions.maxBody and actions.may_hide_body(txn) then txn:set_var("req.peek", true) end
  if request.rule and request.rule.actions.limits then txn:set_var("req.client", request.rule.route .. " " .. txn.sf:src()) end
end

local function admit(txn)
  local request = txn:get_priv()
  local rule = request.rule
  if not rule then return responses.answer(txn, request, request.status or 404) end
  request.backend = matching.backend(rule)
  local status, headers = actions.on_request(txn, request, rule.actions)
  if not status then status, headers = actions.on_request(txn, request, request.backend.actions or NONE) end
  local slot = request.backend.slot
  if not (status or slot) then status = rule.route:find("^GRPCRoute/") and 503 or 500 end
  if status then return responses.answer(txn, request, status, headers) end
  if request.counted then
    txn.http:req_set_header("x-moorings-slot", slot)
    for _, name in ipairs({ "timeout", "server" }) do
      txn.http:req_del_header("x-moorings-" .. name)
      if request[name] then txn.http:req_set_header("x-moorings-" .. name, tostring(request[name])) end
    end
    txn:set_var("txn.limit", request.counted)
  end
  txn:set_var("txn.entry", (request.counted and "counted" or rules.slot(slot)) .. "|" .. rule.route)
end

local function respond(txn)
  local request = txn:get_priv()
  for _, cookie in ipairs(request.cookies or NONE) do txn.http:res_add_header("set-cookie", cookie) end
  actions.on_response(txn, request, request.rule.actions)
  actions.on_response(txn, request, request.backend.actions or NONE)
end

-- stage: "plain" for TCP; "hello" before TLS is terminated, if it is; "decrypted" after that.
local function stream(txn, id, stage)
  local frontend = rules.get("@" .. id)
  local host = (stage == "hello" and txn.sf:req_ssl_sni() or stage == "decrypted" and txn.sf:ssl_fc_sni() or ""):lower()
  local listener = matching.listener(frontend, host)
  if not (listener and listener.valid) then return act.DENY end
  if stage == "hello" and listener.protocol ~= "Passthrough" then return txn:set_var("txn.entry", "to" .. id .. listener.protocol) end
  local rule = matching.rule(txn, id, frontend, listener, host, "/")
  local slot = rule and matching.backend(rule).slot
  if not slot then return act.DENY end
  txn:set_var("txn.entry", rules.slot(slot) .. "|" .. rule.route)
end

-- Counts a body without a Content-Length as it passes. A filter can't answer, and can fail only at the body's end: so the excess
-- is discarded, the endpoint's request is aborted before its end is sent, and the backend `counted` turns the failure into 413.
local BodyLimit = { id = "body limit", flags = filter.FLT_CFG_FL_HTX }
BodyLimit.__index = BodyLimit
function BodyLimit:new() return setmetatable({ seen = 0 }, BodyLimit) end
function BodyLimit:start_analyze(_, channel)
  if not channel:is_resp() then filter.register_data_filter(self, channel) end
end
function BodyLimit:http_payload(txn, message)
  self.seen = self.seen + #(message:body() or "")
  if self.seen > txn:get_var("txn.limit") then message:remove() end
end
function BodyLimit:http_end(txn)
  return self.seen > txn:get_var("txn.limit") and filter.ERROR or filter.CONTINUE
end

core.register_action("forwarded", { "http-req" }, (require("forwarded")))
core.register_action("route", { "http-req" }, route, 2)
core.register_action("admit", { "http-req" }, admit)
core.register_action("mirror", { "http-req" }, function(txn) subrequests.mirror(txn, txn:get_priv().mirrors) end)
core.register_action("respond", { "http-res" }, respond)
core.register_action("stream", { "tcp-req" }, stream, 2)
core.register_service("discard", "http", responses.answer_after_body)
core.register_filter("body_limit", BodyLimit, function(made) return made end)

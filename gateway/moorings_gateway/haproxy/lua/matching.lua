-- Finds the listener and the rule of a request, as matching.py and trace.py do.
local rules = require("rules")
local M = {}
local MAX_HOST, MAX_KEY = 253, 3 * 1024 + 2
local NONE = {}

local function patterns_of(host, one_label)
  if not host:find("^[%w._-]+$") then return { "" } end
  local found = { host }
  for start in host:gmatch("()%.") do
    found[#found + 1] = "*" .. host:sub(start)
    if one_label then break end
  end
  found[#found + 1] = ""
  return found
end

-- A request needs its host's patterns twice, and building them costs more than the lookups. Clients choose hosts, so the cache is bounded.
local MAX_CACHED_HOSTS = 10000
local by_labels, cached = { one = {}, all = {} }, 0

function M.host_patterns(host, one_label)
  if #host > MAX_HOST then return { "" } end
  if cached >= MAX_CACHED_HOSTS then by_labels, cached = { one = {}, all = {} }, 0 end
  local cache = one_label and by_labels.one or by_labels.all
  if not cache[host] then cache[host], cached = patterns_of(host, one_label), cached + 1 end
  return cache[host]
end

function M.listener(frontend, host)
  for _, pattern in ipairs(M.host_patterns(host)) do
    if frontend.listeners[pattern] then return frontend.listeners[pattern] end
  end
end

function M.normalized(path)
  if path:sub(1, 1) == "/" and not (path:find("%", 1, true) or path:find("/[./]")) then return path end
  local segments, last = {}, ""
  for segment in (rules.unescape(path) .. "/"):gmatch("([^/]*)/") do
    if segment == ".." then segments[#segments] = nil
    elseif segment ~= "" and segment ~= "." then segments[#segments + 1] = segment end
    last = segment
  end
  return "/" .. table.concat(segments, "/") .. ((#segments > 0 and (last == "" or last == "." or last == "..")) and "/" or "")
end

function M.escape(text, other)
  return (text:gsub(other or "[^%w/!$&'()*+,=:@._~-]", function(char) return string.format("%%%02X", char:byte()) end))
end

-- Paths are decoded, so a dot has to match a line feed too. The limit keeps one rule's backtracking from stalling all others.
M.REGEX_OPTIONS = "(*LIMIT_MATCH=200000)(?s)"

local function compile(pattern)
  local ok, compiled = Regex.new(M.REGEX_OPTIONS .. pattern, true)
  return ok and compiled or false
end

-- Compiled expressions are kept with their rule or condition. HAProxy reports PCRE's failure to compile or to finish as a mismatch.
-- So for a guarded rule the opposite is tried too, and the result is nil if neither matches.
local function matches(holder, pattern, text, is_guarded)
  if holder.compiled == nil then holder.compiled = compile(pattern) end
  if holder.compiled and holder.compiled:exec(text) then return true end
  if not is_guarded then return false end
  if holder.opposite == nil then holder.opposite = holder.compiled and compile("^(?!" .. pattern .. ")") end
  if holder.opposite and holder.opposite:exec(text) then return false end
end

local function closed(rule)
  return { route = rule.route, backends = NONE, actions = { status = 503 } }
end

local function query_value(txn, name)
  for key, value in (txn.sf:query()):gmatch("([^&=]+)=?([^&]*)") do
    if rules.unescape(key) == name then return rules.unescape((value:gsub("%+", " "))) end
  end
end

local SOURCES = {
  method = function(txn) return txn.sf:method() end,
  header = function(txn, name) return txn.f:req_fhdr(name, 1) end,
  cookie = function(txn, name) return txn.f:req_cook(name) end,
  query = query_value,
}

local function holds(txn, condition, is_guarded)
  if condition.source == "random" then return math.random() < tonumber(condition.value) end
  local value = SOURCES[condition.source](txn, condition.name)
  local same = value == condition.value
  if condition.regex then
    same = value ~= nil and matches(condition, condition.value, value, is_guarded)
    if same == nil then return nil end
  end
  return (not same) == (condition.negate == true)
end

-- Returns the rule if its conditions hold, and a closed one if that can't be decided.
local function by_conditions(txn, rule)
  local result = rule
  for _, condition in ipairs(rule.conditions or NONE) do
    local verdict = holds(txn, condition, rule.guardedPrefix)
    if verdict == false then return nil end
    if verdict == nil then result = closed(rule) end
  end
  return result
end

local function by_expression(txn, rule, path)
  local prefix = rule.guardedPrefix
  local verdict = matches(rule, rule.path, path, prefix and path:sub(1, #prefix):lower() == prefix)
  if verdict == nil then return closed(rule) end
  return verdict and by_conditions(txn, rule)
end

local function first(txn, candidates)
  for _, candidate in ipairs(candidates or NONE) do
    local rule = by_conditions(txn, candidate)
    if rule then return rule end
  end
end

-- Exact paths come first; prefixes and regular expressions follow by their length.
local function in_host(txn, name, path, key)
  local rule = #key <= MAX_KEY and first(txn, rules.get(name .. key .. "?"))
  if rule then return rule end
  local expressions, next_one, ends = rules.get(name .. "~") or NONE, 1, {}
  for position in key:sub(1, MAX_KEY):gmatch("()/") do ends[#ends + 1] = position end
  for index = #ends, 1, -1 do
    while expressions[next_one] and (expressions[next_one].length >= ends[index] or index == 1) do
      rule, next_one = by_expression(txn, expressions[next_one], path), next_one + 1
      if rule then return rule end
    end
    rule = first(txn, rules.get(name .. key:sub(1, ends[index])))
    if rule then return rule end
  end
end

-- Less specific host names are tried in turn, as far as the listener's own.
function M.rule(txn, id, frontend, listener, host, path)
  local key = M.escape(path) .. "/"
  for _, pattern in ipairs(M.host_patterns(host, frontend.ingress)) do
    local rule = in_host(txn, pattern .. "|" .. id, path, key)
    if rule or pattern == listener.hostname then return rule end
  end
end

function M.backend(rule)
  local total = 0
  for _, backend in ipairs(rule.backends) do total = total + backend.weight end
  local left = total > 0 and math.random(total) or 0
  for _, backend in ipairs(rule.backends) do
    left = left - backend.weight
    if left <= 0 then return backend end
  end
  return NONE
end

return M

-- Finds the listener and the rule of a request, as matching.py and trace.py do.
local rules = require("rules")
local M = {}
local MAX_HOST, MAX_KEY = 253, 3 * 1024 + 2
local NONE = {}

function M.host_patterns(host, one_label)
  if #host > MAX_HOST or not host:find("^[%w._-]+$") then return { "" } end
  local found = { host }
  for start in host:gmatch("()%.") do
    found[#found + 1] = "*" .. host:sub(start)
    if one_label then break end
  end
  found[#found + 1] = ""
  return found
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

-- Compiled expressions are kept with their rule or condition. One that PCRE refuses matches nothing.
function M.regex(holder, pattern)
  if holder.compiled == nil then
    local ok, compiled = Regex.new(pattern, true)
    holder.compiled = ok and compiled or false
  end
  return holder.compiled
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

local function holds(txn, condition)
  if condition.source == "random" then return math.random() < tonumber(condition.value) end
  local value = SOURCES[condition.source](txn, condition.name)
  local same = value == condition.value
  if condition.regex then
    local compiled = M.regex(condition, condition.value)
    same = value ~= nil and compiled and compiled:exec(value)
  end
  return (not same) == (condition.negate == true)
end

local function all_hold(txn, rule)
  for _, condition in ipairs(rule.conditions or NONE) do
    if not holds(txn, condition) then return false end
  end
  return true
end

local function first(txn, candidates)
  for _, rule in ipairs(candidates or NONE) do
    if all_hold(txn, rule) then return rule end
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
      rule, next_one = expressions[next_one], next_one + 1
      local compiled = M.regex(rule, rule.path)
      if compiled and compiled:exec(path) and all_hold(txn, rule) then return rule end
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

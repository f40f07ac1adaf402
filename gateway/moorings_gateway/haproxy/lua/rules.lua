-- The entries of rules.map, decoded. They are Lua expressions of data that encoding.py writes, and are read without any library.
local M = {}
local map, slots = Map.new("rules.map", Map._str), Map.new("slots.map", Map._str)
local MAX_CACHED = 20000
local cache, cached = {}, 0

function M.unescape(text)
  return (text:gsub("%%(%x%x)", function(hex) return string.char(tonumber(hex, 16)) end))
end

local function whole(value)
  local name, count = value:match("^(@%x+)%.(%d+)$")
  if not name then return value end
  local chunks = {}
  for number = 1, tonumber(count) do chunks[number] = assert(map:lookup(name .. "." .. number)) end
  return table.concat(chunks)
end

function M.get(key)
  local value = map:lookup(key)
  if not value then return nil end
  local found = cache[value]
  if not found then
    if cached >= MAX_CACHED then cache, cached = {}, 0 end
    found = assert(load("return " .. whole(value), "rules", "t", { d = M.unescape }))()
    cache[value], cached = found, cached + 1
  end
  return found
end

-- The name that this process has for the slot with an id.
function M.slot(id)
  return slots:lookup(id) or "-"
end

return M

-- Basic authentication (RFC 7617) with htpasswd's hashes. Source: Apache httpd's "Password Formats"; apr1 is md5crypt with another prefix.
local M = {}
local ALPHABET = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
local GROUPS = { { 1, 7, 13 }, { 2, 8, 14 }, { 3, 9, 15 }, { 4, 10, 16 }, { 5, 11, 6 }, { 12 } }
local MAX_PASSWORD, MAX_KNOWN = 256, 1000

local function encoded(sum)
  local text = ""
  for _, group in ipairs(GROUPS) do
    local bits = 0
    for _, index in ipairs(group) do bits = bits << 8 | sum:byte(index) end
    for _ = 0, #group do text, bits = text .. ALPHABET:sub((bits & 63) + 1, (bits & 63) + 1), bits >> 6 end
  end
  return text
end

local function apr1(txn, password, salt)
  local function md5(text) return txn.c:digest(text, "md5") end
  local text = password .. "$apr1$" .. salt .. md5(password .. salt .. password):rep(#password // 16 + 1):sub(1, #password)
  local bits = #password
  while bits > 0 do text, bits = text .. (bits & 1 == 1 and "\0" or password:sub(1, 1)), bits >> 1 end
  local sum = md5(text)
  for round = 0, 999 do
    local odd = round % 2 == 1
    sum = md5((odd and password or sum) .. (round % 3 > 0 and salt or "") .. (round % 7 > 0 and password or "") .. (odd and sum or password))
  end
  return "$apr1$" .. salt .. "$" .. encoded(sum)
end

local function is_right(txn, auth, user, password)
  local hash = auth.users[user]
  if not hash or #password > MAX_PASSWORD then return false end
  if auth.lists[user] then
    local right = txn.f:http_auth(auth.lists[user])
    return right == 1 or right == true
  end
  local salt = hash:match("^%$apr1%$([^$]*)")
  return hash == (salt and apr1(txn, password, salt) or "{SHA}" .. txn.c:base64(txn.c:sha1(password)))
end

-- Hashing is slow on purpose, so credentials that were right are remembered for as long as their rule is unchanged.
function M.is_authenticated(txn, auth)
  local given = txn.f:req_fhdr("authorization")
  if not given then return false end
  if auth.known and auth.known[given] then return true end
  local user, password = txn.f:http_auth_user(), txn.f:http_auth_pass()
  if not (user and password and is_right(txn, auth, user, password)) then return false end
  if not auth.known or auth.count >= MAX_KNOWN then auth.known, auth.count = {}, 0 end
  auth.known[given], auth.count = true, auth.count + 1
  return true
end

return M

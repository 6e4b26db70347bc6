#!lua name=json

-- A resolver for strings that hold JSON. Objects get the members of all values, and arrays their
-- items. For anything else the newest value wins. So a member or item that only one side has
-- removed comes back.
--
-- A plain cjson.decode and cjson.encode would turn [] into {}, and keep only 14 digits of a number.

local ESCAPED_QUOTE = '\1'  -- no JSON text has this byte

-- Calls rewrite(text) for each stretch between strings, and for each string with its quotes.
local function map_parts(json, rewrite)
  local parts = json:gsub('\\.', {['\\"'] = ESCAPED_QUOTE}):gsub('([^"]*)("?[^"]*"?)',
    function(between, quoted) return rewrite(between) .. rewrite(quoted) end)
  return (parts:gsub(ESCAPED_QUOTE, '\\"'))
end

-- Numbers stay text. Each gets the prefix #, and each real string the prefix $.
local function decode(json)
  return cjson.decode(map_parts(json, function(part)
    if part:sub(1, 1) == '"' then return '"$' .. part:sub(2) end
    return (part:gsub('%-?%d[%d.eE+-]*', '"#%0"'))
  end))
end

local function encode(value)
  return map_parts(cjson.encode(value), function(part)
    if part:sub(1, 2) == '"#' then return part:sub(3, -2) end
    return part:sub(1, 1) == '"' and '"' .. part:sub(3) or part
  end)
end

local function is_array(value) return type(value) == 'table' and getmetatable(value) ~= nil end

-- Equal values get equal texts, whatever the order of their members.
local function text_of(value)
  if type(value) ~= 'table' then return cjson.encode(value) end
  local members = {}
  for name, member in pairs(value) do members[#members + 1] = text_of(name) .. text_of(member) end
  table.sort(members)
  return (is_array(value) and '[' or '{') .. table.concat(members, ',') .. '}'
end

local function merge(newer, older)
  if type(newer) ~= 'table' or type(older) ~= 'table' or is_array(newer) ~= is_array(older) then
    return newer
  end
  if is_array(newer) then
    local present = {}
    for _, item in ipairs(newer) do present[text_of(item)] = true end
    for _, item in ipairs(older) do
      if not present[text_of(item)] then newer[#newer + 1] = item end
    end
    return newer
  end
  for name, member in pairs(older) do
    if newer[name] == nil then newer[name] = member else newer[name] = merge(newer[name], member) end
  end
  return newer
end

redis.register_function('merge_json', function(keys, values)
  cjson.decode_array_with_array_mt(true)
  local merged = decode(values[1])
  for i = 2, #values do merged = merge(merged, decode(values[i])) end
  return encode(merged)
end)

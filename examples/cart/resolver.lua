#!lua name=cart

-- The resolver for the carts of resolved_cart.py, which describes their lines. The result has each
-- line of each value once, except the additions that any value has removed.
local function merge_carts(keys, values)
  local text = table.concat(values)

  local removed = {}
  for line in string.gmatch(text, '[^\n]+') do
    local id = string.match(line, '^removed (%S+)')
    if id then removed[id] = true end
  end

  local lines, seen = {}, {}
  for line in string.gmatch(text, '[^\n]+') do
    local id = string.match(line, '^added (%S+)')
    if not seen[line] and not (id and removed[id]) then
      seen[line] = true
      lines[#lines + 1] = line .. '\n'
    end
  end
  return table.concat(lines)
end

redis.register_function('merge_carts', merge_carts)

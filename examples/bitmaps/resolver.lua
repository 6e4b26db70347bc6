#!lua name=bitmaps

-- The resolver for bitmaps whose bits are only ever set: a bit is 1 if it is 1 in any value.

-- Siblings mostly agree, and Lua compares two blocks much faster than it visits their bytes.
local BLOCK_BYTES = 64

local function unite_blocks(a, b)
  if a == b or b == '' then return a end
  if a == '' then return b end
  local bytes, others = {string.byte(a, 1, -1)}, {string.byte(b, 1, -1)}
  for i = 1, #others do
    bytes[i] = bit.bor(bytes[i] or 0, others[i])
  end
  return string.char(unpack(bytes))
end

local function unite_bitmaps(keys, values)
  local length = 0
  for _, value in ipairs(values) do
    length = math.max(length, #value)
  end

  local blocks = {}
  for first = 1, length, BLOCK_BYTES do
    local block = ''
    for _, value in ipairs(values) do
      block = unite_blocks(block, string.sub(value, first, first + BLOCK_BYTES - 1))
    end
    blocks[#blocks + 1] = block
  end
  return table.concat(blocks)
end

redis.register_function('unite_bitmaps', unite_bitmaps)

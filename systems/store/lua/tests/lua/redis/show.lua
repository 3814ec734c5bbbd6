local function show(value, depth)
  if type(value) == 'string' then
    return '"' .. value:gsub('[%c\\"\127-\255]', function(c) return ('\\%d'):format(c:byte()) end) .. '"'
  elseif type(value) == 'function' then
    return 'function'
  elseif type(value) ~= 'table' then
    return tostring(value)
  elseif depth > 20 then
    return '{...}'
  end
  local shown, fields = {}, {}
  for i, item in ipairs(value) do shown[i] = show(item, depth + 1) end
  for key, item in pairs(value) do
    if not (type(key) == 'number' and shown[key]) then
      fields[#fields + 1] = '[' .. show(key, depth + 1) .. ']=' .. show(item, depth + 1)
    end
  end
  table.sort(fields)
  for _, field in ipairs(fields) do shown[#shown + 1] = field end
  return '{' .. table.concat(shown, ', ') .. '}'
end
local function all(...)
  local shown = {}
  for i = 1, select('#', ...) do shown[i] = show((select(i, ...)), 0) end
  return table.concat(shown, ' ')
end

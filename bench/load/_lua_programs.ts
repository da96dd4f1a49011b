/** The programs of `parser_lua.ts`. Each runs on Lua 5.1 to 5.4 and returns a checksum. */
const TEXT =
  `local text = string.rep("The quick brown fox, id=12345; jumps over 13 lazy dogs. ", 2000)`;

export const PROGRAMS: Record<string, string> = {
  "fib(30)": `
    local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end
    return fib(30)`,
  "strings, concatenation": `
    local parts = {}
    for i = 1, 50000 do parts[#parts + 1] = "user:" .. i .. ":name" end
    return #table.concat(parts, ",")`,
  "strings, format": `
    local sum = 0
    for i = 1, 20000 do sum = sum + string.format("%s:%05d:%.2f:%x", "job", i, i / 7, i):byte(-1) end
    return sum`,
  "strings, patterns": `${TEXT}
    local sum = 0
    for word in text:gmatch("%a+") do sum = sum + #word end
    for key, value in text:gmatch("(%w+)=(%d+)") do sum = sum + #key + #value end
    return sum + text:gsub("%s+", "_"):byte(-1) + text:gsub("(%d+)", "<%1>"):byte(-1)`,
  "strings, bytes": `${TEXT}
    local sum = 0
    for i = 1, #text do
      if text:sub(i, i) ~= " " then sum = (sum * 31 + text:byte(i)) % 65521 end
    end
    return sum + text:upper():reverse():byte(3)`,
  "tables, sort": `
    local rows, seed, sum = {}, 1, 0
    for i = 1, 10000 do
      seed = seed * 75 % 65537
      rows[i] = { id = i, score = seed }
    end
    table.sort(rows, function(a, b) return a.score < b.score end)
    for i, row in ipairs(rows) do sum = (sum + i * row.id) % 65521 end
    return sum`,
};

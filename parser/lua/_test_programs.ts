/** Random Lua programs that end, print what they compute, and meet the dark corners of the language. */

import { randomIntegers } from "../../_internal/testing/random.ts";

const NAMES = ["a", "b", "c", "d", "t", "u", "f", "g"];
/** Calls and operators; an `@` stands for an argument. */
const LIBRARY = [
  "tostring(@)",
  "tonumber(@)",
  "type(@)",
  "#@",
  "-@",
  "not @",
  "string.len(@)",
  "string.sub(@, @, @)",
  "string.rep(@, 3)",
  "string.upper(@)",
  "string.reverse(@)",
  "string.byte(@, 1, 3)",
  "string.find(@, @)",
  "string.find(@, '%', 2, true)",
  "string.match(@, '(%a+)(%d*)')",
  "string.gsub(@, '%w', '<%0>')",
  "string.gsub(@, '(.)(.)', '%2%1', 2)",
  "string.format('%5.2f|%-4d|%s|%q|%g', @, @, @, tostring(@), @)",
  "string.format('%x %o %c %e', 255, 8, 65, @)",
  "math.floor(@)",
  "math.max(@, @)",
  "math.min(@, 2)",
  "math.fmod(@, 3)",
  "math.abs(@)",
  "math.modf(@)",
  "select('#', @, @)",
  "select(2, @, @, @)",
  "unpack({@, @, @})",
  "rawequal(@, @)",
  "rawget(t, @)",
  "next({@})",
  "table.concat({@, @}, '-')",
  "pcall(f, @)",
  "pcall(error, @)",
  "pcall(function() return @ + @ end)",
  "pcall(function() local x = @ return x.y.z end)",
  "pcall(function() return @, @ end)",
  "(function(...) return select('#', ...), ... end)(@, @)",
  "(function(...) local p, q = ... return q, p end)(@, @)",
  "setmetatable({}, {__index = function(_, k) return k end})[@]",
  "setmetatable({}, {__add = function(x, y) return 'sum' end}) + @",
  "setmetatable({}, {__concat = function(x, y) return 'cat' end}) .. @",
  "setmetatable({}, {__call = function(_, x) return x, 1 end})(@)",
  "coroutine.wrap(function(x) local y = coroutine.yield(x) return y end)(@)",
];
const OPERATORS = [
  "+",
  "-",
  "*",
  "/",
  "%%",
  "^",
  "..",
  "==",
  "~=",
  "<",
  "<=",
  ">",
  ">=",
  "and",
  "or",
];

const PATTERN_ITEMS =
  "a b . %a %d %s %W [ab] [^a] [a-c1] %( ( ) () (a*) (.-) (%w+) %1 %b() %f[%w] ^ $ [ %".split(" ");
const TEXT_ITEMS = ["a", "a", "b", "c", "1", " ", "(", ")", "^"];

/** Programs of one seed. */
export class ProgramGenerator {
  readonly #number: (below: number) => number;
  #depth = 0;
  #loops = 0;

  constructor(seed: number) {
    this.#number = randomIntegers(seed);
  }

  #pick<T>(from: readonly T[]): T {
    return from[this.#number(from.length)]!;
  }

  #constant(): string {
    return this.#pick([
      // Zero is computed: lua5.1 keeps the constants 0 and -0 of a function in one slot, so the first one wins.
      ...["(#'')", "1", "2", "3", "10", "0.5", "1e3", "7.25", "100000", "0x1F", "3.0", "1e15"],
      ...[
        "'x'",
        "'10'",
        "'abc1'",
        "''",
        "'0x10'",
        "' 5 '",
        "[[long\nline]]",
        "'a\\0b'",
        "'\\65\\n'",
      ],
      ...["nil", "true", "false", "{}", "{1, 2, 3}", "{x = 1, 2}", "{[2] = 'b', 'a'}"],
    ]);
  }

  #expression(): string {
    if (++this.#depth > 5) {
      this.#depth--;
      return this.#number(2) === 0 ? this.#constant() : this.#pick(NAMES);
    }
    let text: string;
    switch (this.#number(10)) {
      case 0:
      case 1:
        text = this.#constant();
        break;
      case 2:
      case 3:
        text = this.#pick(NAMES);
        break;
      case 4:
      case 5:
      case 6:
        text = `(${this.#expression()} ${
          this.#pick(OPERATORS).replace("%%", "%")
        } ${this.#expression()})`;
        break;
      case 7:
        text = this.#pick([
          `t[${this.#expression()}]`,
          `t.${this.#pick(NAMES)}`,
          `f(${this.#expression()})`,
        ]);
        break;
      default:
        text = `(${this.#call()})`;
    }
    this.#depth--;
    return text;
  }

  #call(): string {
    return this.#pick(LIBRARY).replaceAll("@", () => this.#expression());
  }

  #block(): string {
    const lines: string[] = [];
    for (let i = 1 + this.#number(3); i > 0; i--) lines.push(this.#statement());
    return lines.join("\n");
  }

  #statement(): string {
    if (++this.#depth > 4) {
      this.#depth--;
      return `show(${this.#expression()})`;
    }
    const name = this.#pick(NAMES);
    const value = this.#expression();
    let text: string;
    switch (this.#number(16)) {
      case 0:
        text = `local ${name} = ${value}`;
        break;
      case 1:
        text = `${name} = ${value}`;
        break;
      case 2:
        text = `local ${name}, ${this.#pick(NAMES)} = ${value}, ${this.#call()}`;
        break;
      case 3:
        text = `t[${this.#expression()}] = ${value}`;
        break;
      case 4:
        text = `if ${value} then\n${this.#block()}\nelse\n${this.#block()}\nend`;
        break;
      case 5:
        text = `for ${name} = ${this.#number(5)}, ${this.#number(9)}, ${
          this.#pick(["1", "2", "0.5"])
        } do\n${this.#block()}\nend`;
        break;
      case 6:
        text = `for ${name}, ${
          this.#pick(NAMES)
        } in ipairs({${value}, ${this.#expression()}}) do\n${this.#block()}\nend`;
        break;
      case 7: {
        const counter = `n${++this.#loops}`;
        text = `local ${counter} = 0\nwhile ${counter} < 4 do\n${counter} = ${counter} + 1\n` +
          `if ${value} then break end\n${this.#block()}\nend`;
        break;
      }
      case 8: {
        const counter = `n${++this.#loops}`;
        text =
          `local ${counter} = 0\nrepeat\nlocal ${name} = ${counter}\n${counter} = ${counter} + 1\n` +
          `${this.#block()}\nuntil ${counter} > 3 or ${value}`;
        break;
      }
      case 9:
        text =
          `local function ${
            this.#pick(["f", "g"])
          }(${name}, ...)\nif limit() then return ${value}, ... end\n` +
          `${this.#block()}\nreturn ${this.#expression()}\nend`;
        break;
      case 10:
        text = `show(pcall(function()\n${this.#block()}\nend))`;
        break;
      case 11:
        text =
          `do\nlocal co = coroutine.create(function(${name})\n${this.#block()}\nlocal x = coroutine.yield(${value})\n` +
          `${this.#block()}\nreturn x\nend)\nshow(coroutine.resume(co, ${this.#expression()}))\n` +
          `show(coroutine.resume(co, 1))\nshow(coroutine.status(co))\nend`;
        break;
      case 12:
        text = `${name}, t[1] = ${value}, ${this.#expression()}`;
        break;
      default:
        text = `show(${this.#number(2) === 0 ? value : this.#call()})`;
    }
    this.#depth--;
    return text;
  }

  #sequence(most: number, item: () => string): string {
    return Array.from({ length: this.#number(most + 1) }, item).join("");
  }

  /** Uses a random pattern, which may be malformed, in every way. */
  #matching(): string {
    const text = this.#sequence(10, () => this.#pick(TEXT_ITEMS));
    const pattern = this.#sequence(
      3,
      () => this.#pick(PATTERN_ITEMS) + this.#pick(["", "", "", ..."*+-?"]),
    );
    return `matching('${text}', '${pattern}')`;
  }

  /** Sets (lower case) and clears (upper case) integer keys in any order. */
  #filling(): string {
    return `filling('${this.#sequence(16, () => this.#pick([..."abcdefabcdefABCDEF"]))}')`;
  }

  /** The next program. */
  next(): string {
    this.#depth = this.#loops = 0;
    const start = "local a, b, c, d, t, u = 1, 'two', 3.5, nil, {1, 2, x = 3}, {}\n" +
      "local function f(x) return x, 1 end\nlocal g = f\n";
    const lines = [start, this.#matching(), this.#filling()];
    for (let i = 3 + this.#number(5); i > 0; i--) lines.push(this.#statement());
    return lines.join("\n");
  }
}

/** The driver of the programs, the same in every Lua: prints a line of output for each. */
export const HARNESS = String.raw`
local function text(v, depth)
  if type(v) == "table" then
    if depth > 3 then return "{...}" end
    local keys = {}
    for k in pairs(v) do keys[#keys + 1] = k end
    table.sort(keys, function(x, y)
      if type(x) ~= type(y) then return type(x) < type(y) end
      if type(x) == "number" or type(x) == "string" then return x < y end
      return tostring(x) < tostring(y)
    end)
    local parts = {}
    for i, k in ipairs(keys) do parts[i] = text(k, depth + 1) .. "=" .. text(v[k], depth + 1) end
    return "{" .. table.concat(parts, ",") .. "}"
  end
  if type(v) == "function" or type(v) == "thread" or type(v) == "userdata" then return type(v) end
  if v ~= v then return "nan" end
  return type(v) == "string" and string.format("%q", v) or tostring(v)
end
local out, size, calls
function show(...)
  local parts = {}
  for i = 1, select("#", ...) do parts[i] = text((select(i, ...)), 0) end
  size = size + 1
  if size > 200 then error("enough", 0) end
  out[size] = table.concat(parts, " ")
end
function limit()
  calls = calls + 1
  if calls > 200 then error("enough", 0) end
  return calls % 4 == 0
end
function matching(s, pattern)
  show(pcall(string.find, s, pattern))
  show(pcall(string.match, s, pattern, 2))
  show(pcall(string.gsub, s, pattern, "<%1>"))
  local iterate = string.gmatch(s, pattern)
  for _ = 1, 2 do show(pcall(iterate)) end
end
function filling(steps)
  local t, count = {}, 0
  for i = 1, #steps do t[steps:byte(i) % 32] = steps:byte(i) > 96 and i or nil end
  show(t, t[#t + 1], #t == 0 or t[#t] ~= nil)
  for key in pairs(t) do t[key], count = nil, count + 1 end
  show(count, t)
end
function run(source)
  out, size, calls = {}, 0, 0
  for _, name in ipairs({ "a", "b", "c", "d", "t", "u", "f", "g" }) do _G[name] = nil end
  local chunk, problem = loadstring(source, "=p")
  if chunk then
    local ok, message = pcall(chunk)
    out[#out + 1] = ok and "end" or "error " .. text(message, 0)
  else out[#out + 1] = "syntax " .. problem end
  local line = table.concat(out, "|"):gsub("[\n\r]", "~"):gsub("%-nan", "nan")
  return (line:gsub("%x+x0 :", "REVERSED :"):gsub("0x%x+", "ADDRESS"))
end
`;

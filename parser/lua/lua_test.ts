import { assert, assertEquals, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { encodeLua, Lua, LuaError, LuaLimitError, LuaTable, raiseLuaError } from "./mod.ts";

const run = (source: string): unknown[] => new Lua().run(source);

for (
  const [source, expected] of [
    ["return 1 + 2, 7 % -3, -7 % 3, 2 ^ 10, 10 / 4", [3, -2, 2, 1024, 2.5]],
    ["return 0.1 + 0.2 .. '', 1e15 .. '', 2^53 .. '', 1/0 .. '', -0 .. ''", [
      "0.3",
      "1e+15",
      "9.007199254741e+15",
      "inf",
      "-0",
    ]],
    ["return '10' + 5, 10 .. 20, '0x10' + 0", [15, "1020", 16]],
    ["return #'a\\0b', ('x'):rep(3), ('%d'):format(3.7)", [3, "xxx", "3"]],
    ["local t = {1, 2, nil, 4} return select('#', unpack(t, 1, 4))", [4]],
    ["return (function(...) return select('#', ...) end)(nil, nil)", [2]],
    ["local a, b = (function() return 1, 2 end)() return b, ((function() return 1, 2 end)())", [
      2,
      1,
    ]],
    ["return string.find('key = value', '(%w+)%s*=%s*(%w+)')", [1, 11, "key", "value"]],
    ["return string.gsub('hello world', 'o', {o = '0'})", ["hell0 w0rld", 2]],
    ["return select(2, pcall(error, {code = 1})).code", [1]],
    ["return '12\\0x' + 1", [13]],
    ["return '@ROOM@', '\\0'", ["@ROOM@", "\0"]],
    [
      "local t, n = {}, 0 for i = 3, 1, -1 do t[i] = i end for _ in pairs(t) do n = n + 1 end return n",
      [3],
    ],
    ["local a = 1 local function f() a = 2 return 1 end return a + f()", [3]],
    ["return tonumber(('1'):rep(1e6) .. 'x'), tonumber('1' .. (' '):rep(1e6) .. 'x')", [
      undefined,
      undefined,
    ]],
    ["return nil and 1, false or 2, not nil", [undefined, 2, true]],
    ["for i = 3, 1, -1 do if i == 2 then return i end end", [2]],
    ["local i = 0 repeat local done = i > 3 i = i + 1 until done return i", [5]],
    ["return bit.bxor(5, 3), struct.unpack('>H', '\\1\\2')", [6, 258, 3]],
    ["return cjson.decode('{\"a\":[1,2.5]}').a[2]", [2.5]],
  ] as const
) {
  Deno.test(`Lua: ${source}`, () => assertEquals(run(source), [...expected]));
}

Deno.test("closures of a loop have a variable each", () => {
  assertEquals(
    run(
      "local f = {} for i = 1, 3 do f[i] = function() i = i + 1 return i end end return f[1](), f[1](), f[2]()",
    ),
    [2, 3, 3],
  );
});

Deno.test("coroutines yield from anywhere that Lua 5.1 allows", () => {
  const source = `
    local function walk(tree)
      if tree == nil then return end
      walk(tree.left) coroutine.yield(tree.value) walk(tree.right)
    end
    local tree = {value = 2, left = {value = 1}, right = {value = 3}}
    local found = {}
    for value in coroutine.wrap(function() walk(tree) end) do found[#found + 1] = value end
    return table.concat(found, ' '), coroutine.running()`;
  assertEquals(run(source), ["1 2 3", undefined]);
});

Deno.test("errors say what and where", () => {
  const error = assertThrows(
    () => new Lua().run(new Lua().load("local t = {}\nreturn t.a.b", "@file.lua")),
    LuaError,
    "file.lua:2: attempt to index field 'a' (a nil value)",
  );
  assertEquals([error.code, error.trace[0]], ["runtime", "file.lua:2"]);
  const syntax = assertThrows(() => new Lua().load("return 1 +"), LuaError, "near '<eof>'");
  assertEquals([syntax.code, syntax.incomplete], ["syntax", true]);
});

Deno.test("`Lua.start()` runs a program in pieces, with what it has open", () => {
  const lua = new Lua();
  const program = lua.start(`
    local sum = 0
    local add = coroutine.wrap(function(by) while true do sum = sum + by by = coroutine.yield() end end)
    for i = 1, 3000 do add(1) for j = 1, 10 do end end
    return sum`);
  let pieces = 1;
  for (; !program.step(0); pieces++) {
    // Others run in between, in the same state.
    assertEquals(lua.run("return 1"), [1]);
  }
  assertEquals(program.results, [3_000]);
  assert(pieces > 3);
});

Deno.test("programs end at their limits, and cannot catch that", () => {
  for (
    const [limits, source] of [
      [{ maxSteps: 1e5 }, "while true do end"],
      [{ maxSteps: 1e5 }, "local function f() return f() end return f()"],
      [{ maxSteps: 1e5 }, "while true do pcall(function() while true do end end) end"],
      [{ maxSteps: 1e5 }, "return coroutine.wrap(function() while true do end end)()"],
      [{ maxSteps: 1e5 }, "return string.find(string.rep('a', 1e4), '.-.-.-.-b')"],
    ] as const
  ) {
    assertThrows(() => new Lua({ limits }).run(source), LuaLimitError);
  }
});

Deno.test("a program that spends its steps in the library pauses all the same", () => {
  for (
    const work of [
      "string.rep('x', 1e6)",
      "table.sort({1, 2}, function() for i = 1, 9997 do end end)",
    ]
  ) {
    const lua = new Lua();
    assertEquals(lua.start(`for i = 1, 100 do turns = i; ${work} end`).step(0), false);
    assertEquals(lua.globals.get("turns"), 1);
  }
});

Deno.test("`maxOverrunMs` ends a program that is stuck where it cannot pause", () => {
  const spin = "function() while true do end end";
  for (
    const source of [
      `table.sort({1, 2}, ${spin})`,
      `return setmetatable({}, {__index = ${spin}}).x`,
      `xpcall(error, ${spin})`,
      "string.find(string.rep('a', 1e4), '.-.-.-.-b')",
    ]
  ) {
    const program = new Lua().start(source, [], { maxOverrunMs: 5 });
    assertEquals(assertThrows(() => program.step(1), LuaLimitError).code, "time");
  }
});

Deno.test("`maxBytes` ends a program that grows, and needs a way to measure", () => {
  const limits = { maxBytes: 20e6 };
  const lua = new Lua({ limits, memoryUsage: () => Deno.memoryUsage().heapUsed });
  for (
    const source of [
      "local t = {} for i = 1, 1e7 do t[i] = {} end",
      "local t = {} for i = 1, 500 do t[i] = ('x'):rep(1e6) end",
      "pcall(string.rep, 'x', 1e8)",
    ]
  ) assertEquals(assertThrows(() => lua.run(source), LuaLimitError).code, "memory");
  assertThrows(() => new Lua({ limits }), TypeError, "needs memoryUsage");
});

Deno.test("recursion without end is an error of the program", () => {
  const [ok, message] = run("local function f() return 1 + f() end return pcall(f)");
  assertEquals(ok, false);
  assert(String(message).includes("stack overflow"));
});

Deno.test("programs have nothing of the system unless they are given it", () => {
  assertEquals(run("return io, os, debug, require, dofile, package"), Array(6).fill(undefined));
  assertEquals(run("return type(_G), loadstring('return 1')()"), ["table", 1]);
  assertThrows(() => run("return ('x').constructor.constructor('return 1')()"), LuaError);
  assertEquals(run("local t = {} return t.constructor, t.__proto__, t.toString"), [
    undefined,
    undefined,
    undefined,
  ]);
});

Deno.test("the host and its programs call one another", () => {
  const lua = new Lua();
  lua.globals.set("greet", (name: unknown) => {
    if (typeof name !== "string") raiseLuaError("a name is missing");
    return encodeLua("hällo ") + name;
  });
  lua.globals.set("list", LuaTable.of([1, 2, 3]));
  assertEquals(lua.run("return greet('you'), #list"), [encodeLua("hällo you"), 3]);
  assertThrows(
    () => lua.run(lua.load("\ngreet()", "=main")),
    LuaError,
    "main:2: a name is missing",
  );
  lua.globals.isReadOnly = true;
  assertThrows(() => lua.run("x = 1"), LuaError);
});

ifAllowed.test("a Lua program may begin with a byte order mark, in `load()` and in files", () => {
  const program = "#!/usr/bin/lua\r\nreturn 'é'";
  const folder = Deno.makeTempDirSync();
  try {
    assertEquals(run(`\ufeff${program}`), [encodeLua("é")]);
    const bytes = new TextEncoder().encode(`\ufeff${program}`);
    assertEquals(new Lua().run(bytes), [encodeLua("é")]);
    Deno.writeFileSync(`${folder}/marked.lua`, bytes);
    const results = new Lua({ system: true }).run(
      `local folder = ...; package.path = folder .. "/?.lua"; local file = folder .. "/marked.lua"
        return dofile(file), loadfile(file)(), (require "marked")`,
      [encodeLua(folder)],
    );
    assertEquals(results, Array(3).fill(encodeLua("é")));
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
  assertThrows(
    () => new Lua().load(Uint8Array.of(0xff, 0xfe, 0x41, 0x00), "@wide.lua"),
    LuaError,
    "Cannot read wide.lua: it is not UTF-8",
  );
  // As in Lua 5.1 and Redis, a string that a program compiles is not a file.
  assertEquals(run("return (loadstring('\\239\\187\\191return 1'))"), [undefined]);
});

Deno.test("Lua.load() words its syntax errors as Lua 5.1 does", () => {
  const lua = new Lua();
  for (
    const [source, message] of [
      ["x = [=a", "1: invalid long string delimiter near '[='"],
      ["x = 3a_.b", "1: malformed number near '3a_'"],
      ["x = (\r\n1", "2: ')' expected (to close '(' at line 1) near '<eof>'"],
      ["--[==[\n]]\n]==] f()\n(g)()", "4: ambiguous syntax (function call x new statement)"],
      ["for a b", "1: '=' or 'in' expected near 'b'"],
      ["for a, b = 1", "1: 'in' expected near '='"],
      ["a:b.c", "1: function arguments expected near '.'"],
      ["while a do local f = function() break end end", "1: no loop to break near 'end'"],
      ["function f() return ... end", "1: cannot use '...' outside a vararg function near '...'"],
      [`x = ${"a .. ".repeat(300)}a`, "1: chunk has too many syntax levels"],
    ]
  ) assertThrows(() => lua.load(source!), LuaError, message);
});

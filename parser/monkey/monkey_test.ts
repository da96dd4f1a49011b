// Slow: it reaches limits with large inputs.
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import {
  inspect,
  Monkey,
  type MonkeyBuiltin,
  type MonkeyEngine,
  MonkeyError,
  MonkeyFunction,
  type MonkeyOptions,
  MonkeySyntaxError,
  parseMonkey,
  runMonkey,
} from "./mod.ts";
import { Op } from "./_code.ts";
import type { Runtime } from "./_runtime.ts";

const ENGINES: MonkeyEngine[] = ["eval", "vm", "jit", "wasm", "auto"];

/** Result or error of a program on every engine, which must be the same. */
function everywhere(source: string, options: MonkeyOptions = {}): string {
  const seen = ENGINES.map((engine) => {
    const lines: string[] = [];
    try {
      const value = runMonkey(source, { ...options, engine, output: (line) => lines.push(line) });
      return [...lines, inspect(value)].join("\n");
    } catch (error) {
      if (!(error instanceof MonkeyError)) throw error;
      return [...lines, `${error.code}: ${error.message}`].join("\n");
    }
  });
  for (const [i, other] of seen.entries()) assertEquals(other, seen[0], `${ENGINES[i]}: ${source}`);
  return seen[0]!;
}

function table(cases: readonly (readonly [source: string, expected: string])[]): void {
  for (const [source, expected] of cases) assertEquals(everywhere(source), expected, source);
}

Deno.test("integers have 64 bits, wrap, and divide towards zero (quick)", () => {
  table([
    ["9007199254740991 + 1", "9007199254740992"],
    ["9007199254740993 - 1", "9007199254740992"],
    ["9007199254740992 + 1", "9007199254740993"],
    ["3037000500 * 3037000500", "-9223372036709301616"],
    ["9223372036854775807 + 1", "-9223372036854775808"],
    ["-9223372036854775807 - 2", "9223372036854775807"],
    ["let m = -9223372036854775807 - 1; m / -1", "-9223372036854775808"],
    ["let m = -9223372036854775807 - 1; m % -1", "0"],
    ["let m = -9223372036854775807 - 1; -m", "-9223372036854775808"],
    ["-7 / 2", "-3"],
    ["7 / -2", "-3"],
    ["-7 % 3", "-1"],
    ["7 % -3", "1"],
    ["-4 % 2", "0"],
    ["0 * -5", "0"],
    ["0 / -5", "0"],
    ["-0", "0"],
    ["9007199254740991 / 9007199254740990", "1"],
    ["9223372036854775807 == 9223372036854775806", "false"],
    ["9223372036854775807 > 9223372036854775806", "true"],
    ["9007199254740992 - 9007199254740992 + 5", "5"],
    // A linear congruential generator drifts at once in doubles.
    [
      "let s = 1; for (i in range(50)) { s = s * 6364136223846793005 + 1442695040888963407 } s",
      String(BigInt.asIntN(
        64,
        Array.from({ length: 50 }).reduce<bigint>(
          (s) => BigInt.asIntN(64, s * 6364136223846793005n + 1442695040888963407n),
          1n,
        ),
      )),
    ],
    [
      "let f = fn(n, a) { if (n == 0) { a } else { f(n - 1, a * 3) } }; f(60, 1)",
      "-7900091713409797023",
    ],
    ["1 / 0", "runtime: division by zero"],
    ["1 % 0", "runtime: division by zero"],
    [
      "let f = fn(a, b) { f(a - 1, b); a / b }; let g = fn(a, b) { while (a > 5) { a -= 1 } a / b }; g(9, 0)",
      "runtime: division by zero",
    ],
  ].map(([source, expected]) =>
    [
      source!,
      /^-?\d+n?$/.test(expected!) && source!.includes("f(60")
        ? String(BigInt.asIntN(64, 3n ** 60n))
        : expected!,
    ] as const
  ));
  const { diagnostics } = parseMonkey("9223372036854775808");
  assertEquals(
    diagnostics[0]!.message,
    "the integer 9223372036854775808 does not fit into 64 bits",
  );
});

Deno.test("floats differ from integers and mix with them (quick)", () => {
  table([
    ["1.5 + 1", "2.5"],
    ["2.0 * 2", "4.0"],
    ["7 / 2.0", "3.5"],
    ["1.0 == 1", "true"],
    ["1.5 < 2", "true"],
    ["-1.5", "-1.5"],
    ["1e3", "1000.0"],
    ["1.0 / 0", "Infinity"],
    ["{1.5: 1}", "runtime: unusable as hash key: FLOAT"],
    ["int(3.9)", "3"],
    ["int(1e300)", "runtime: int: 1e+300 does not fit into 64 bits"],
    ['float("2.5") + int("-4")', "-1.5"],
  ]);
});

Deno.test("keys of a hash keep their type (quick)", () => {
  table([
    [
      'let h = {1: "i", "1": "s", true: "b"}; [h[1], h["1"], h[true], len(h)]',
      '["i", "s", "b", 3]',
    ],
    ["{9007199254740993: 1}[9007199254740992 + 1]", "1"],
    ["let h = {}; h[1] = 2; h[1] += 3; h", "{1: 5}"],
    ['{"a": 1}.a', "1"],
    ['has({"__proto__": 1}, "__proto__") && !has({}, "constructor")', "true"],
  ]);
});

Deno.test("loops, assignment, scopes and closures (quick)", () => {
  table([
    [
      "let s = 0; let i = 0; while (true) { i += 1; if (i > 9) { break } if (i % 2 == 0) { continue } s += i } s",
      "25",
    ],
    ['let out = ""; for (c in "añ🙂") { out = c + out } out', "🙂ña"],
    ['for (k in {"a": 1, "b": 2}) { puts(k) }', "a\nb\nnull"],
    [
      "let f = fn() { let fs = []; for (i in range(3)) { fs = push(fs, fn() { i }) } map(fs, fn(g) { g() }) }; f()",
      "[0, 1, 2]",
    ],
    ["let f = fn() { let n = 0; let inc = fn() { n += 1; n }; inc(); inc(); n }; f()", "2"],
    ["let f = fn() { let g = fn(n) { if (n == 0) { 0 } else { 1 + g(n - 1) } }; g(5) }; f()", "5"],
    ["let f = fn(x) { let g = fn() { x = x + 1; x }; g(); g() + x }; f(1)", "6"],
    [
      "let even = fn(n) { if (n == 0) { true } else { odd(n - 1) } }; let odd = fn(n) { if (n == 0) { false } else { even(n - 1) } }; even(100001)",
      "false",
    ],
    [
      "let f = fn(n) { let t = 0; for (i in range(n)) { if (i == 3) { return t } t += i } }; f(10)",
      "3",
    ],
    ["let f = fn(c) { if (c) { let x = 1 } x }; [try(fn() { f(true) }), f(true)]", "[1, 1]"],
    ["let f = fn(c) { if (c) { let x = 1 } x }; f(false)", "runtime: identifier not found: x"],
    ["let x = 1; let f = fn() { let y = x; let x = 2; y + x }; f()", "3"],
    ["nothing = 1", "runtime: identifier not found: nothing"],
    ["let a = [1, 2]; a[2] = 1", "runtime: index out of range: 2 (length 2)"],
    ["1 + if (true) { 2 } else { 3 }", "3"],
    ["let f = fn() { 1 + if (true) { return 5; } else { 2 } }; f()", "5"],
    ["let i = 0; while (i < 5) { i += 1; 100 + if (i == 3) { break; } else { 1 }; } i", "3"],
    ["true && 5", "5"],
    ["false || null", "null"],
    ["let n = 0; false && (n = 1); true || (n = 2); n", "0"],
    ["if (1 < 2) { 3 }\n(4)", "4"],
  ]);
});

Deno.test("operands are evaluated from left to right, once (quick)", () => {
  const log = 'let t = ""; let f = fn(s, v) { t += s; v };';
  table([
    [`${log} f("a", 1) < f("b", 2); f("c", 3) > f("d", 4); t`, "abcd"],
    [`${log} [f("a", 1), f("b", 2)][f("c", 0)]; t`, "abc"],
    [`${log} {f("a", 1): f("b", 2)}; t`, "ab"],
    [
      `${log} let h = {}; h[f("a", 1)] = f("b", 2); h[f("c", 1)] += f("d", 3); [t, h]`,
      '["abcd", {1: 5}]',
    ],
    ["let x = 1; x + (x = 5) + x", "11"],
    ["let f = fn(x) { x + (x = 5) + x }; f(1)", "11"],
    ["let g = fn(a) { a }; let h = g; h((g = 5) + 1)", "6"],
  ]);
});

Deno.test("strings have escapes and interpolation (quick)", () => {
  table([
    [String.raw`"a\n\t\"\\\u{1f642}\$"`, 'a\n\t"\\🙂$'],
    ['"1 + 2 = ${1 + 2}; ${"in ${"deep"}"}"', "1 + 2 = 3; in deep"],
    ['"$5 and ${[1, "x"]}"', '$5 and [1, "x"]'],
    ['len("añ🙂")', "3"],
    ['"abc"[1] + "x"', "bx"],
    ['"a" < "b"', "true"],
    ['"a" == "a"', "true"],
    ["/* a comment */ 1 // and\n + 1", "2"],
  ]);
  assertEquals(parseMonkey(String.raw`"\q"`).diagnostics[0]!.message, "unknown escape '\\q'");
  assertEquals(parseMonkey('"abc').diagnostics[0]!.message, "this string is not closed");
});

Deno.test("errors are values for `try`, with a trace in lines of the source (quick)", () => {
  const source = `let half = fn(n) {
  n / 0
};
let outer = fn() {
  1 + half(4)
};
let e = try(outer);
puts(is_error(e), e.message, e.line);
outer()`;
  for (const engine of ENGINES) {
    const lines: string[] = [];
    const error = assertThrows(
      () => runMonkey(source, { engine, output: (line) => lines.push(line) }),
      MonkeyError,
    );
    assertEquals(lines, ["true", "division by zero", "2"]);
    assertEquals(
      error.trace.map((frame) => `${frame.functionName}:${frame.line}:${frame.column}`),
      ["half:2:3", "outer:5:7", "<main>:9:1"],
      engine,
    );
  }
  table([
    ['error("no", [1])', "runtime: no"],
    [
      'let e = try(fn() { error("no", [1]) }); [e.message, e.value, type(e)]',
      '["no", [1], "ERROR"]',
    ],
    ["try(5)", "ERROR: not a function: INTEGER"],
  ]);
});

Deno.test("deep recursion is an error of the language on every engine, and tail calls are not recursion", () => {
  table([
    [
      "let f = fn(n) { 1 + f(n) }; f(1)",
      "stack-overflow: stack overflow: more than 10000 calls are open",
    ],
    ["let f = fn(n) { if (n == 0) { 0 } else { 1 + f(n - 1) } }; f(9000)", "9000"],
    ["let f = fn(n) { if (n == 0) { 0 } else { f(n - 1) } }; f(300000)", "0"],
    [
      "let f = fn(n) { [f(n)] }; f(1)",
      "stack-overflow: stack overflow: more than 10000 calls are open",
    ],
    [
      "let f = fn(n) { map([n], f) }; f(1)",
      "stack-overflow: stack overflow: more than 64 builtins that call functions are open",
    ],
    [
      "let f = fn(n) { try(fn() { 1 + f(n) }) }; f(1)",
      "stack-overflow: stack overflow: more than 64 builtins that call functions are open",
    ],
  ]);
  assertEquals(
    everywhere("let f = fn(n) { if (n == 0) { 0 } else { 1 + f(n - 1) } }; f(90000)", {
      maxDepth: 100_000,
    }),
    "90000",
  );
  assertEquals(
    everywhere("let f = fn(n) { if (n == 0) { 0 } else { 1 + f(n - 1) } }; f(30)", {
      maxDepth: 20,
    }),
    "stack-overflow: stack overflow: more than 20 calls are open",
  );
});

Deno.test("steps are counted alike, and limited (quick)", () => {
  const source =
    "let f = fn(n) { if (n < 1) { 0 } else { f(n - 1) + n } }; let i = 0; while (i < 10) { i += 1; f(i) }";
  const steps = ENGINES.map((engine) => {
    const monkey = new Monkey({ engine });
    monkey.run(source);
    return monkey.steps;
  });
  assertEquals(steps, ENGINES.map(() => 75));
  assertEquals(everywhere(source, { maxSteps: 75 }), "null");
  assertEquals(everywhere(source, { maxSteps: 74 }), "step-limit: ran more than 74 steps");
  for (
    const loop of ["while (true) { }", "let f = fn() { f() }; f()", "try(fn() { while (true) {} })"]
  ) {
    assertEquals(everywhere(loop, { maxSteps: 100_000 }), "step-limit: ran more than 100000 steps");
    assertEquals(everywhere(loop, { timeoutMs: 5 }), "time-limit: ran longer than 5 ms");
  }
});

Deno.test("memory is limited by what is alive, wherever it is held", () => {
  const options = { maxCells: IS_SOAK ? 20_000 : 5_000, maxSteps: 10_000_000 };
  const full = `memory-limit: more than ${options.maxCells} cells are alive`;
  const growing = [
    "let a = []; while (true) { a = push(a, 1) }",
    "let h = {}; let i = 0; while (true) { h[i] = i; i += 1 }",
    'let s = "x"; while (true) { s = s + s }',
    "let f = fn(n) { [range(100), f(n + 1)] }; f(0)",
    "let f = fn(n) { let a = range(100); 1 + f(n + 1) + len(a) }; f(0)",
    "let f = fn(a) { let b = fn() { f(fn() { a }) }; 1 + b() }; f(range(1000))",
    "map(range(1000), fn(n) { range(n) })",
    "reduce(range(1000), [], fn(a, n) { [a, range(100)] })",
    "let f = fn(n, a) { f(n + 1, [a, range(10)]) }; f(0, [])",
    "range(1000000)",
    'let m = import("strings"); m.repeat("ab", 100000000)',
  ];
  for (const source of growing) {
    const seen = everywhere(source, options);
    assert(seen === full || seen === "memory-limit: a string is too long", `${seen}: ${source}`);
  }
  // What is dropped is counted no longer.
  assertEquals(
    everywhere(
      "let i = 0; let a = []; while (i < 3000) { i += 1; a = range(100) } len(a)",
      options,
    ),
    "100",
  );
  assertEquals(
    everywhere(
      'let i = 0; let s = ""; while (i < 3000) { i += 1; s = "${range(50)}" } len(s)',
      options,
    ),
    "190",
  );
});

Deno.test("nothing of the host is reachable unless it is given (quick)", () => {
  table([
    ['import("files").read("/etc/passwd")', "denied: files: reading files is not allowed"],
    ['import("files").write("x", "y")', "denied: files: writing files is not allowed"],
    ['import("./other.monkey")', 'denied: cannot import "./other.monkey": modules are not allowed'],
    ["constructor", "runtime: identifier not found: constructor"],
    ["__proto__", "runtime: identifier not found: __proto__"],
    ['{"a": 1}.constructor', "null"],
    ["[].length", "runtime: index operator not supported: ARRAY"],
  ]);
});

Deno.test("functions of the host are called with copies (quick)", () => {
  const options: MonkeyOptions = {
    functions: {
      add: (a, b) => (a as number) + (b as number),
      list: () => [1, 2.5, 2n ** 60n, "x", null, { k: true }],
      apply: (f, x) => (f as (x: unknown) => number)(x) + 1,
      boom: () => {
        throw new Error("no");
      },
      bad: () => Symbol("x") as never,
    },
  };
  assertEquals(everywhere("add(1, 2)", options), "3");
  assertEquals(
    everywhere("list()", options),
    '[1, 2.5, 1152921504606846976, "x", null, {"k": true}]',
  );
  assertEquals(everywhere("apply(fn(x) { x * 2 }, 20)", options), "41");
  assertEquals(everywhere("boom()", options), "runtime: boom: no");
  assertEquals(everywhere("try(boom).message", options), "boom: no");
  assertEquals(
    everywhere("bad()", options).slice(0, 40),
    "runtime: Monkey has no type for the host",
  );
});

Deno.test("modules have names of their own, run once, and may not import themselves (quick)", () => {
  const files: Record<string, string> = {
    a: 'puts("a runs"); let x = 1; let get = fn() { x };',
    b: 'let a = import("a"); let x = a.get() + 10;',
    loop: 'import("loop")',
    broken: "let = 5",
  };
  const readModule = (name: string) => {
    if (files[name] === undefined) throw new Error("no such file");
    return files[name];
  };
  const options = { readModule };
  assertEquals(
    everywhere('let x = 7; let a = import("a"); let b = import("b"); [a.x, b.x, x]', options),
    "a runs\n[1, 11, 7]",
  );
  assertEquals(
    everywhere('import("loop")', options),
    'runtime: cannot import "loop": it imports itself',
  );
  assertEquals(
    everywhere('import("none")', options),
    'runtime: cannot import "none": no such file',
  );
  assertEquals(
    everywhere('import("broken")', options).startsWith(
      'runtime: cannot import "broken": broken:1:5',
    ),
    true,
  );
});

Deno.test("the standard library (quick)", () => {
  table([
    [
      'let s = import("strings"); [s.upper("aß"), s.split("a,b", ","), s.join([1, "b"], "-"), s.slice("añ🙂x", 1, 3), s.index_of("🙂x", "x"), s.replace("aXbX", "X", "$&")]',
      '["ASS", ["a", "b"], "1-b", "ñ🙂", 1, "a$&b$&"]',
    ],
    [
      'let m = import("math"); [m.sqrt(2.25), m.floor(-1.5), m.max(2, 3), m.abs(-9007199254740993), m.pow(2, 10)]',
      "[1.5, -2, 3, 9007199254740993, 1024.0]",
    ],
    [
      'let a = import("arrays"); [a.reverse([1, 2]), a.index_of([1, 2], 2), a.equal([1, {"a": [2]}], [1, {"a": [2]}]), a.zip([1, 2], [3, 4])]',
      "[[2, 1], 1, true, [[1, 3], [2, 4]]]",
    ],
    [
      'let j = import("json"); let v = j.parse("{\\"a\\": [1, 2.5, 12345678901234567], \\"__proto__\\": null}"); [v.a, j.stringify(v)]',
      '[[1, 2.5, 12345678901234567], "{\\"a\\":[1,2.5,12345678901234567],\\"__proto__\\":null}"]',
    ],
    [
      'import("json").parse("{")',
      "runtime: json: Parse error at position 1: unexpected end of input, expected string or '}'",
    ],
    [
      'import("json").parse("[9223372036854775807, 9223372036854775808, -0, 1e2]")',
      "[9223372036854775807, 9223372036854776000.0, 0, 100.0]",
    ],
    [
      'let j = import("json"); let s = "["; while (len(s) < 1100) { s = s + s }; j.parse(s)',
      "runtime: json: nests too deeply",
    ],
    ["sort([3, 1, 2], fn(a, b) { a > b })", "[3, 2, 1]"],
    ['sort([2, "a"])', "runtime: type mismatch: INTEGER < STRING"],
    ["filter(range(6), fn(n) { n % 2 == 0 })", "[0, 2, 4]"],
    ["reduce([1, 2, 3], 0, fn(a, b) { a + b })", "6"],
    ["range(5, 0, -2)", "[5, 3, 1]"],
    ['[keys({"a": 1}), values({"a": 1}), delete({"a": 1}, "a")]', '[["a"], [1], {}]'],
  ]);
});

Deno.test("containers inside themselves are printed and compared without end", () => {
  table([
    ["let a = [1]; a[0] = a; str(a)", "[[...]]"],
    ['let h = {}; h["h"] = h; str(h)', '{"h": {...}}'],
    ['let a = [1]; a[0] = a; let b = [1]; b[0] = b; import("arrays").equal(a, b)', "true"],
    ["let a = []; for (i in range(100000)) { a = [a] } len(str(a))", "200002"],
  ]);
});

Deno.test("the JIT leaves its assumptions when a call does not fit, and keeps the result (quick)", () => {
  for (const engine of ["jit", "auto"] as const) {
    const monkey = new Monkey({ engine });
    monkey.run(
      "let add = fn(a, b) { let c = a + b; c }; let i = 0; while (i < 2000) { add(i, 1); i += 1 }",
    );
    const add = monkey.get("add")!;
    assert(monkey.generatedCode(add).includes('typeof v0 !== "number"'), engine);
    assertEquals(monkey.run('add("a", "b")'), "ab");
    if (engine === "auto") monkey.run('let i = 0; while (i < 2000) { add("a", "b"); i += 1 }');
    assertEquals(monkey.generatedCode(add).includes('typeof v0 !== "number")'), false, engine);
    assertEquals(
      monkey.run("[add(9007199254740991, 1), add(1, 2)]"),
      monkey.run("[9007199254740992, 3]"),
    );
  }
  function assertEquals<T>(actual: T, expected: T, message?: string): void {
    const text = (value: unknown) =>
      typeof value === "object" && value !== null ? inspect(value as never) : String(value);
    if (text(actual) !== text(expected)) {
      throw new Error(`${message}: ${text(actual)} is not ${text(expected)}`);
    }
  }
});

Deno.test("the JIT throws code away when a name that it was bound to is defined again (quick)", () => {
  for (const engine of ENGINES) {
    const monkey = new Monkey({ engine });
    monkey.run(
      "let g = fn(n) { n + 1 }; let f = fn(n) { g(n) * 2 }; let i = 0; while (i < 2000) { f(i); i += 1 }",
    );
    assertEquals(monkey.run("f(1)"), 4, engine);
    monkey.run("let g = fn(n) { n + 100 };");
    assertEquals(monkey.run("f(1)"), 202, engine);
    monkey.run("g = fn(n) { 0 };");
    assertEquals(monkey.run("f(1)"), 0, engine);
  }
});

Deno.test("`auto` moves a loop to the JIT between two turns, with its locals and its errors (quick)", () => {
  const sources = [
    "let f = fn(n) { let s = 0; let i = 0; let last = null; while (i < n) { i += 1; if (i == 900) { break } let k = i; last = fn() { k + s }; s += i } [s, i, last()] }; f(1000)",
    "let s = 0; let i = 0; while (i < 2000) { i += 1; let j = 0; while (j < 3) { j += 1; if (j == 2) { continue } s += j } } [s, i]",
    'let f = fn(n) { let i = 0; let t = ""; while (true) { i += 1; t = t + "x"; if (i > n) { t + 1 } } }; f(1000)',
    "let f = fn(n) { let i = 0; let g = fn() { i = i + 1; i }; while (g() < n) { } i }; f(3000)",
    "let f = fn(n) { let i = 0; while (i < n) { i += 1; 9007199254740991 + i } i * 9007199254740991 }; f(700)",
  ];
  for (const source of sources) {
    const seen = ENGINES.map((engine) => {
      const monkey = new Monkey({ engine, hotAfter: 50 });
      let text: string;
      try {
        text = inspect(monkey.run(source));
      } catch (error) {
        text = (error as MonkeyError).render();
      }
      return `${text} in ${monkey.steps} steps`;
    });
    assertEquals(seen, ENGINES.map(() => seen[0]!), source);
  }
});

Deno.test("nothing of the source gets into generated code (quick)", () => {
  const evil =
    'let constructor = fn(__proto__, arguments) { "`${1}\\u{2028}*/ alert(1); \\"" + __proto__ + arguments };';
  const monkey = new Monkey({ engine: "jit" });
  const text = monkey.run(`${evil} constructor("a", "b")`);
  assertEquals(text, '`1\u2028*/ alert(1); "ab');
  const code = monkey.generatedCode(monkey.get("constructor")!);
  assert(code !== "");
  assertEquals(/alert|__proto__|arguments|constructor|\u2028/.test(code), false);
  for (const name of ["self", "eval", "this", "d", "S", "K", "f"]) {
    assertEquals(
      everywhere(`let ${name} = fn(${name === "f" ? "g" : "f"}) { 41 }; ${name}(1) + 1`),
      "42",
    );
  }
});

Deno.test("WebAssembly runs integer functions, and hands over what it cannot finish (quick)", () => {
  table([
    [
      "let gcd = fn(a, b) { while (b != 0) { let t = a % b; a = b; b = t } a }; gcd(1071, 462)",
      "21",
    ],
    ["let f = fn(n) { if (n < 2) { return n; } f(n - 1) + f(n - 2) }; f(20)", "6765"],
    [
      "let odd = fn(n) { if (n == 0) { return false; } if (n == 1) { return true; } odd(n - 2) }; odd(100001)",
      "true",
    ],
    [
      "let sq = fn(n) { let i = 0; let s = 0; while (i < n) { i += 1; if (i % 3 == 0) { continue; } if (i > 50 && !(s < 0)) { break; } s += i * i } s }; sq(100)",
      "29461",
    ],
    [
      "let mul = fn(n, a) { if (n == 0) { a } else { mul(n - 1, a * 31 + n) } }; mul(1000, 1)",
      String(
        Array.from({ length: 1000 }, (_, i) => BigInt(1000 - i)).reduce(
          (a, n) => BigInt.asIntN(64, a * 31n + n),
          1n,
        ),
      ),
    ],
    [
      "let f = fn(n) { if (n == 0) { 1 / n } else { f(n - 1) + 1 } }; f(5)",
      "runtime: division by zero",
    ],
    [
      "let f = fn(a, b) { let i = 0; while (i < 1) { i += 1 } a / b }; f(-9223372036854775807 - 1, -1)",
      "-9223372036854775808",
    ],
    [
      'let f = fn(n) { if (n == 0) { n } else { f(n - 1) } }; [f(3), try(fn() { f("a") }).message]',
      '[0, "type mismatch: STRING - INTEGER"]',
    ],
    [
      "let f = fn(n) { if (n < 1) { 0 } else { 1 + f(n - 1) } }; [f(10), f(9000), f(10)]",
      "[10, 9000, 10]",
    ],
  ]);
  const monkey = new Monkey({ engine: "wasm" });
  monkey.run("let f = fn(n) { if (n < 2) { n } else { f(n - 1) + f(n - 2) } }; f(10)");
  assert(monkey.get("f") instanceof MonkeyFunction);
});

Deno.test("`Monkey.runAsync()` lets the host's events happen, and a signal ends it", async () => {
  const controller = new AbortController();
  const monkey = new Monkey({ signal: controller.signal });
  const timer = setTimeout(() => controller.abort(), 20);
  const error = await assertRejects(() => monkey.runAsync("while (true) { }"), MonkeyError);
  clearTimeout(timer);
  assertEquals(error.code, "aborted");
  const other = new Monkey();
  assertEquals(
    await other.runAsync("let f = fn(n) { if (n < 2) { n } else { f(n - 1) + f(n - 2) } }; f(24)"),
    46368,
  );
  // A function that a builtin waits for runs to its end between two pauses.
  const slow = "fn(n) { let i = 0; while (i < 200000) { i += 1 } n + i }";
  assertEquals(inspect(await other.runAsync(`map([1, 2], ${slow})`)), "[200001, 200002]");
  let ticks = 0;
  const interval = setInterval(() => ticks++, 1);
  await other.runAsync("let i = 0; while (i < 1500000) { i += 1 }");
  clearInterval(interval);
  assert(ticks > 0);
  const aborted = new Monkey({ signal: AbortSignal.abort() });
  assertEquals(assertThrows(() => aborted.run("1"), MonkeyError).code, "aborted");
});

Deno.test("several mistakes give several errors, each once (quick)", () => {
  const { diagnostics } = parseMonkey(`let a = ;
let b = 1 +;
fn(x, x) { x };
let ok = 5;
while (true) { let = 3; puts("fine"); }
5 = 6;
[1, 2
let c = 3;
break;
"a \\q b";
let s = "unclosed`);
  assertEquals(diagnostics.map((d) => d.message), [
    "expected an expression, found ';'",
    "expected an expression, found ';'",
    "the parameter 'x' is there twice",
    "expected a name, found '='",
    "only a name or an element can be assigned to",
    "expected ',' or ']', found 'let'",
    "'break' outside a loop",
    "unknown escape '\\q'",
    "this string is not closed",
  ]);
});

Deno.test("hostile sources end in a syntax error and nothing else", () => {
  const deep = IS_SOAK ? 100_000 : 20_000;
  const sources = [
    "(".repeat(deep),
    "[".repeat(deep),
    "{".repeat(deep),
    "-".repeat(deep) + "1",
    "!".repeat(deep) + "1",
    "fn(){".repeat(deep),
    "if(1){".repeat(deep),
    "1+".repeat(deep) + "1",
    "1" + "[1]".repeat(deep),
    "f" + "()".repeat(deep),
    "a=".repeat(deep) + "1",
    '"${'.repeat(deep),
    "quote(".repeat(deep),
    "if (1) {} else ".repeat(deep) + "{}",
    "}".repeat(deep),
    "\u0000\ud800@#",
    "macro ".repeat(1000),
    "unquote(1)",
    "import(x)",
  ];
  for (const source of sources) {
    assertThrows(
      () => new Monkey({ maxSteps: 1000 }).run(source),
      MonkeySyntaxError,
      undefined,
      source.slice(0, 20),
    );
  }
});

Deno.test("random bytes and broken programs never crash the parser (seeded)", () => {
  const good =
    'let f = fn(x, y) { if (x < y) { [x, {"k": "a${y}b"}] } else { while (x) { x -= 1; break } } }; f(1, 2)[0]';
  for (const seed of drawSeeds([12345])) {
    const next = randomIntegers(seed);
    for (let i = 0; i < 3000; i++) {
      const chars = [...good];
      for (let k = next(6); k >= 0; k--) {
        chars[next(chars.length)] = '(){}[];,"$+-=fn 1xé'[next(19)]!;
      }
      const { diagnostics } = parseMonkey(chars.join(""));
      assert(diagnostics.length < 100);
    }
  }
});

Deno.test("macros: not hygienic, nested, and limited", () => {
  table([
    // The name in the macro's result means the caller's variable: macros are not hygienic.
    ["let m = macro(e) { quote(x + unquote(e)) }; let x = 5; m(1)", "6"],
    [
      "let twice = macro(e) { quote([unquote(e), unquote(e)]) }; let n = 0; let f = fn() { n += 1; n }; twice(f())",
      "[1, 2]",
    ],
    ["let one = macro() { quote(1) }; let two = macro() { quote(one() + one()) }; two()", "2"],
    ["let swap = macro(a, b) { quote(fn(t) { unquote(b) + t }(unquote(a))) }; swap(1, 2)", "3"],
    ["let n = quote(1 + unquote(-5)); n", "QUOTE((1 + (-5)))"],
  ]);
  for (
    const [source, message] of [
      ["let m = macro() { quote(m()) }; m()", "macros expand to macros over 100 times"],
      ["let m = macro(a) { 5 }; m(1)", "a macro must return a quote, got INTEGER: 5"],
      ["let m = macro(a) { quote(1) }; m()", "wrong number of arguments: want=1, got=0"],
      ["let m = macro() { 1 / 0 }; m()", "in a macro: division by zero"],
    ] as const
  ) assertThrows(() => runMonkey(source), MonkeySyntaxError, message);
  assertThrows(
    () => runMonkey("let m = macro() { while (true) {} }; m()", { timeoutMs: Infinity }),
    MonkeyError,
    "steps",
  );
  assertEquals(
    everywhere(
      `let q = quote(1); for (i in range(40)) { q = quote(unquote(q)${" + 1".repeat(50)}) }`,
    ),
    "runtime: the quoted tree nests deeper than 1000 levels",
  );
});

Deno.test("jumps reach over more code than 16 bits count", () => {
  const long = `let f = fn(c) { if (c) { ${
    "g(1); ".repeat(30_000)
  } 1 } else { 2 } }; let g = fn(n) { n }; [f(true), f(false)]`;
  assertEquals(everywhere(long), "[1, 2]");
});

Deno.test("base cases and combined instructions give what the plain ones give (quick)", () => {
  const f = `let f = fn(a, b) {
    if (b == 0) { return a; } if (a < 2) { return 7; } if (a == 5) { return b; } f(a - 1, b) + a };`;
  const step = "let g = fn(n) { if (n < 1) { n } else { g(n - 1) + 9007199254740991 } };";
  table([
    [`${f} [f("x", 0), f(-3, 1), f(5, [2]), f(4, 1), f(7, 100)]`, '["x", 7, [2], 16, 113]'],
    [`${f} [f(1.5, 1), f(2.5, 1), f(-9007199254740993, 1)]`, "[7, 9.5, 7]"],
    [`${f} f("x", 1)`, "runtime: type mismatch: STRING < INTEGER"],
    [`${f} f(1)`, "runtime: wrong number of arguments: want=2, got=1"],
    [`${step} g(2)`, "18014398509481982"],
  ]);
  const overflow = "stack-overflow: stack overflow: more than 3 calls are open";
  assertEquals(everywhere(`${step} g(3)`, { maxDepth: 3 }), overflow);
  assertEquals(everywhere(`${step} g(3)`, { maxSteps: 3 }), "step-limit: ran more than 3 steps");
});

ifAllowed.test("the VM's literal opcodes are those of the table (Deno)", async () => {
  const source = await Deno.readTextFile(new URL("./_vm.ts", import.meta.url));
  const cases = [...source.matchAll(/case (\d+): \{? ?\/\/ (\w+)/g)];
  const lookaheads = [...source.matchAll(/words\[ip\] [!=]== (\d+)\).* \/\/ (\w+)/g)];
  assert(cases.length > 60 && lookaheads.length > 0);
  for (const [, number, name] of [...cases, ...lookaheads]) {
    assertEquals(Op[name as keyof typeof Op], Number(number), name);
  }
});

Deno.test("`Monkey()` refuses limits out of range", () => {
  assertThrows(() => new Monkey({ maxDepth: 0 }), RangeError);
  assertThrows(() => new Monkey({ maxDepth: 2_000_000 }), RangeError);
  assertThrows(() => new Monkey({ maxCells: 2 ** 30 }), RangeError);
  assertThrows(() => new Monkey({ timeoutMs: 0 }), RangeError);
});

Deno.test("a builtin that calls functions gives back what it took of the host's stack", () => {
  const probe = runMonkey("type") as MonkeyBuiltin & { call: MonkeyBuiltin["call"] };
  const { call } = probe;
  const used: number[] = [];
  probe.call = (runtime, args) => {
    used.push((runtime as Runtime).hostUsed);
    return call(runtime, args);
  };
  try {
    for (const engine of ENGINES) {
      used.length = 0;
      const g = "let f = fn(n) { type(n) }; let g = fn() { map([1, 2], f); type(0) };";
      new Monkey({ engine }).run(`${g} g(); g(); g();`);
      assertEquals(used.length, 9, engine);
      assertEquals(used.slice(6), used.slice(0, 3), engine);
      assert(used[0]! > used[2]!, engine);
      // A function that has moved to the JIT returns to a caller in the VM.
      used.length = 0;
      new Monkey({ engine, hotAfter: 1 }).run(
        `${g} let h = fn() { [g()] }; type(0); h(); h(); h(); type(0);`,
      );
      assertEquals(used.at(-1), used[0], engine);
    }
  } finally {
    probe.call = call;
  }
});

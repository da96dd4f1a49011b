/** The rules of the language, case by case, on every engine. */
import { assert, assertEquals, assertThrows } from "@std/assert";
import {
  inspect,
  Monkey,
  type MonkeyEngine,
  MonkeyError,
  MonkeyQuote,
  MonkeySyntaxError,
  parseMonkey,
  printNode,
  runMonkey,
  tokenizeMonkey,
} from "./mod.ts";

type Cases = readonly (readonly [program: string, expected: string])[];

const ENGINES: MonkeyEngine[] = ["eval", "vm", "jit", "wasm", "auto"];

/** Programs, and their values as `inspect()` shows them. */
const VALUES: Readonly<Record<string, Cases>> = {
  arithmetic: [
    ["365 * 24 - 60", "8700"],
    ["100 - 30 - 7", "63"],
    ["96 / 4 / 3", "8"],
    ["[17 / 5, -17 / 5]", "[3, -3]"],
    ["7 - -(6 - 9) * 4", "-5"],
    ["(11 + 4) * (11 - 4)", "105"],
  ],
  comparisons: [
    ["[41 < 42, 42 < 42, 43 > 42, 42 > 42]", "[true, false, true, false]"],
    ["[6 * 7 == 42, 6 * 7 != 42]", "[true, false]"],
    ["9 > 8 == 8 > 9", "false"],
    ["[!0, !![], !(3 > 4)]", "[false, true, true]"],
  ],
  conditions: [
    ["if (0) { 71 } else { 72 }", "71"],
    ["if (8 > 9) { 71 } else { 72 }", "72"],
    ["if (8 > 9) { 71 }", "null"],
    ["if ([][0]) { 71 } else { 72 }", "72"],
    ["100 + if (true) { 1; 2; 3 }", "103"],
  ],
  returns: [
    ["31; return 32; 33", "32"],
    ["let sign = fn(n) { if (n < 0) { return -1 } 1 }; [sign(-8), sign(8)]", "[-1, 1]"],
    ["fn() { if (true) { if (true) { return 4 } 5 } 6 }()", "4"],
    ["fn() { fn() { return 4 }(); 5 }()", "5"],
    ["fn() { }()", "null"],
  ],
  names: [
    ["let width = 12; let area = width * width; area - width", "132"],
    ["let n = 3; let shadow = fn(n) { n * 100 }; shadow(4) + n", "403"],
    ["let n = 3; let local = fn() { let n = 9; n }; [local(), n]", "[9, 3]"],
  ],
  functions: [
    ["fn(high, low) { high * 256 + low }(2, 7)", "519"],
    ["let twice = fn(f, v) { f(f(v)) }; twice(fn(n) { n * n }, 3)", "81"],
    ["let line = fn(m) { fn(c) { fn(t) { m * t + c } } }; line(3)(4)(10)", "34"],
    [
      "let over = fn(n) { fn(v) { v > n } }; let a = over(1); let b = over(9); [a(5), b(5)]",
      "[true, false]",
    ],
    ["let gcd = fn(a, b) { if (b == 0) { a } else { gcd(b, a - a / b * b) } }; gcd(84, 36)", "12"],
    [
      "fn(base) { let power = fn(e) { if (e < 1) { 1 } else { base * power(e - 1) } }; power(5) }(3)",
      "243",
    ],
    ["fn(side) { side * side }", "fn(side) { (side * side) }"],
  ],
  strings: [
    ['"ground" + "" + "work" == "groundwork"', "true"],
    ['len("tea for two")', "11"],
  ],
  arrays: [
    ["[8 * 8, [], [true]]", "[64, [], [true]]"],
    ["let primes = [2, 3, 5, 7]; primes[primes[0]]", "5"],
    ["[[10, 20], [30, 40]][1][0]", "30"],
    ["let pair = [6, 7]; [pair[2], pair[-1]]", "[null, null]"],
    ["let odd = [7, 9, 11]; [len(odd), first(odd), last(odd), rest(odd)]", "[3, 7, 11, [9, 11]]"],
    ["let none = []; [len(none), first(none), last(none), rest(none)]", "[0, null, null, null]"],
    ["let old = [4]; [push(old, 8), old]", "[[4, 8], [4]]"],
  ],
  hashes: [
    ["{6 * 2: 3 * 3, false: 0}", "{12: 9, false: 0}"],
    ['let h = {7: 10, "7": 20, true: 30}; [h[7], h["7"], h[1 < 2], h[8]]', "[10, 20, 30, null]"],
    ['{"ab": 61}["a" + "b"]', "61"],
  ],
  macros: [
    ["let square = macro(e) { quote(unquote(e) * unquote(e)) }; square(3 + 4)", "49"],
    ["let skip = macro(bad, good) { quote(unquote(good)) }; skip(-true, 18)", "18"],
  ],
};

/** Programs that fail, and their messages. */
const ERRORS: Cases = [
  ["[1] * 3; 4", "type mismatch: ARRAY * INTEGER"],
  ['-"cold"', "unknown operator: -STRING"],
  ['"ab" / "b"', "unknown operator: STRING / STRING"],
  ["fn() { if (true) { false * false } 1 }()", "unknown operator: BOOLEAN * BOOLEAN"],
  ["let here = 1; here + there", "identifier not found: there"],
  ["{7: 8}[fn() { 7 }]", "unusable as hash key: FUNCTION"],
  ["fn(p, q, r) { p }(8)", "wrong number of arguments: want=3, got=1"],
  ["len(false)", "argument to `len` not supported, got BOOLEAN"],
  ["len()", "wrong number of arguments. got=0, want=1"],
  ["push(true, 3)", "argument to `push` must be ARRAY, got BOOLEAN"],
];

/** Quotations, and the trees that they give. */
const QUOTES: Cases = [
  ["quote(price * 12)", "(price * 12)"],
  ["let price = 7; quote(price * unquote(price * 2))", "(price * 14)"],
  ["quote([unquote(3 > 2)])", "[true]"],
  ["let part = quote(p - q); quote(unquote(part) / unquote(part))", "((p - q) / (p - q))"],
];

for (const engine of ENGINES) {
  for (const [subject, cases] of Object.entries(VALUES)) {
    Deno.test(`engine ${engine} evaluates ${subject}`, () => {
      for (const [program, expected] of cases) {
        assertEquals(inspect(runMonkey(program, { engine })), expected, program);
      }
    });
  }

  Deno.test(`engine ${engine} stops at the first error`, () => {
    for (const [program, expected] of ERRORS) {
      const error = assertThrows(() => runMonkey(program, { engine }), MonkeyError);
      assertEquals(error.message, expected, program);
    }
  });

  Deno.test(`engine ${engine} evaluates only the unquoted parts of a quotation`, () => {
    for (const [program, expected] of QUOTES) {
      const value = runMonkey(program, { engine });
      assert(value instanceof MonkeyQuote, program);
      assertEquals(printNode(value.node), expected);
    }
  });
}

Deno.test("a macro is not a variable, and its parameters are trees", () => {
  const monkey = new Monkey();
  monkey.run("let rate = 19; let product = macro(p, q) { p * q }; let taxed = fn(n) { n * rate };");
  assertEquals(monkey.names, ["rate", "taxed"]);
  assertThrows(() => monkey.run("product(6, 7)"), MonkeySyntaxError, "in a macro");
});

Deno.test("`tokenizeMonkey()` tells keywords from names, and takes the longest operator", () => {
  const tokens = tokenizeMonkey('let letter=!if_!=40=="a b"');
  assertEquals(tokens.map(({ kind, text }) => `${kind} ${text}`), [
    "let let",
    "name letter",
    "= =",
    "! !",
    "name if_",
    "!= !=",
    "integer 40",
    "== ==",
    'string "a b"',
    "end ",
  ]);
});

Deno.test("`parseMonkey()` groups by precedence, and from the left", () => {
  const cases: Cases = [
    ["p - q - r / s / t", "((p - q) - ((r / s) / t))"],
    ["p - (q - r)", "(p - (q - r))"],
    ["p != q < r + s", "(p != (q < (r + s)))"],
    ["!p == -q * r", "((!p) == ((-q) * r))"],
    ["-rows[i - 1][j]", "(-((rows[(i - 1)])[j]))"],
    ["max(p * q, [r])(s) / 2", "(max((p * q), [r])(s) / 2)"],
    ["{p + q: !r}", "{(p + q): (!r)}"],
    ["if (ok) { fn(p, q) { p / q } } else { no }", "if (ok) { fn(p, q) { (p / q) } } else { no }"],
  ];
  for (const [source, expected] of cases) {
    const { program, diagnostics } = parseMonkey(source);
    assertEquals(diagnostics, []);
    assertEquals(printNode(program), expected);
  }
});

Deno.test("`parseMonkey()` gives a function the name that `let` binds it to", () => {
  const [statement] = parseMonkey("let half = fn(n) { n / 2 }").program.statements;
  assert(statement?.kind === "Let" && statement.value.kind === "Function");
  assertEquals(statement.value.name, "half");
});

Deno.test("the plain compiler emits operands before their operator", () => {
  const cases: Cases = [
    ["-8 * (9 - 7)", "Constant Minus Constant Constant Sub Mul ReturnValue"],
    ["let row = [true]; row[0]", "True Array SetGlobal GetGlobal Constant Index ReturnValue"],
    ["if (!false) { 6 }", "False Bang JumpNotTruthy Constant Jump Null ReturnValue"],
    ["{7: 8}; 9", "Constant Constant Hash Pop Constant ReturnValue"],
  ];
  for (const [program, expected] of cases) {
    const listing = new Monkey().disassemble(program, { optimize: false });
    assertEquals(listing.match(/(?<=^\d{4} Op)\w+/gm)?.join(" "), expected, program);
  }
});

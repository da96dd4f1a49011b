import { assertEquals, assertStrictEquals, assertThrows } from "@std/assert";
import {
  checkLimits,
  checkOptions,
  either,
  integer,
  oneOf,
  pickOptions,
  refuseBoth,
} from "./options.ts";

const RULES = {
  port: "port",
  timeoutMs: "positive",
  retries: integer(0, 9),
  sync: "boolean",
  reverse: "boolean",
  mode: oneOf("fast", "safe"),
  password: either("bytes", "function"),
  parent: either("null", "object"),
  signal: "signal",
} as const;

// deno-lint-ignore no-explicit-any
const check = (options: any, policy = {}) => checkOptions("f()", options, RULES, policy);

Deno.test("`checkOptions()` returns right options as they are", () => {
  const options = { port: 0, timeoutMs: Infinity, mode: "safe", parent: null, sync: undefined };
  assertStrictEquals(check(options), options);
  assertStrictEquals(check(undefined), undefined);
});

Deno.test("`checkOptions()` suggests the name that was meant", () => {
  for (
    const [name, meant] of [
      ["colour", ""],
      ["prot", "port"],
      ["timeout", "timeoutMs"],
      ["time_out_ms", "timeoutMs"],
      ["retrys", "retries"],
      ["fsync", "sync"],
      ["pwd", "password"],
    ]
  ) {
    const hint = meant ? `Did you mean "${meant}"?` : "It takes port, timeoutMs";
    assertThrows(
      () => check({ [name!]: 1 }, { aliases: { pwd: "password" } }),
      TypeError,
      `Cannot use f(): unknown option "${name}". ${hint}`,
    );
  }
  assertThrows(() => check({ constructor: 1 }), TypeError, "unknown option");
});

Deno.test("`checkOptions()` refuses the wrong type and the wrong range", () => {
  assertThrows(
    () => check({ timeoutMs: "30" }),
    TypeError,
    `"timeoutMs" must be a positive number, not "30"`,
  );
  assertThrows(() => check({ sync: "true" }), TypeError, "must be true or false");
  assertThrows(() => check({ reverse: "false" }), TypeError, "must be true or false");
  assertThrows(() => check({ mode: "slow" }), TypeError, `must be "fast" or "safe"`);
  assertThrows(() => check({ signal: new AbortController() }), TypeError, "AbortController");
  for (
    const options of [{ timeoutMs: NaN }, { retries: 10 }, { retries: 1.5 }, { port: 65_536 }]
  ) {
    assertThrows(() => check(options), RangeError);
  }
  for (const options of [null, "secret", [], new Uint8Array(1)]) {
    assertThrows(() => check(options), TypeError, "must be an object");
  }
});

Deno.test("`checkOptions()` converts no number or boolean, and drops `null` in a copy", () => {
  for (const options of [{ port: "80" }, { reverse: 1 }]) {
    assertThrows(() => check(options), TypeError, "must be");
  }
  assertEquals(check(Object.freeze({ port: 80, signal: null })), { port: 80 });
});

Deno.test("`checkOptions()` keeps secrets out of its messages", () => {
  const error = assertThrows(() => check({ password: "hunter2" }), TypeError);
  assertEquals(
    error.message,
    `Cannot use f(): "password" must be a Uint8Array or a function, not a string`,
  );
});

Deno.test("`checkOptions()` follows a policy", () => {
  assertThrows(
    () => check({ password: undefined }, { guards: ["password"] }),
    TypeError,
    "is undefined",
  );
  assertThrows(
    () => check({ port: null }, { required: ["port"] }),
    TypeError,
    `"port" is required`,
  );
  const error = (_: string, fault: string) => new SyntaxError(fault);
  assertThrows(() => check({ retries: -1 }, { error }), SyntaxError, "range");
});

Deno.test("`checkLimits()` fills in defaults, and `pickOptions()` takes a part", () => {
  assertEquals(checkLimits("f()", { a: 1, b: 2 }, { a: undefined, b: 3 } as never), { a: 1, b: 3 });
  assertThrows(() => checkLimits("f()", { a: 1 }, { a: 0 }), RangeError);
  assertEquals(pickOptions({ a: 1, b: 2 }, { a: "number" }), { a: 1 });
});

Deno.test("`refuseBoth()` takes either option, but not both", () => {
  const refuse = (options: { dataDir?: string | undefined; database?: string }) =>
    refuseBoth("f()", options, "dataDir", "database");
  refuse({ dataDir: "a" });
  refuse({ dataDir: undefined, database: "b" });
  assertThrows(
    () => refuse({ dataDir: "a", database: "b" }),
    TypeError,
    'Cannot use f(): give "dataDir" or "database", not both',
  );
});

Deno.test("An array with the wrong items is not just called an array", () => {
  assertThrows(
    () => checkOptions("openApi()", { servers: [{ url: "/" }] }, { servers: "strings" }),
    TypeError,
    "must be an array of strings, not an array with other items",
  );
});

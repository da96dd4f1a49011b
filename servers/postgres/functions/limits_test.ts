import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { Engine, SqlError } from "../mod.ts";
import * as t from "../types/mod.ts";
import { testContext } from "./_test_context.ts";
import { SAMPLES } from "./_test_samples.ts";
import { arrayWithElement, builtins, jsonbAssign, type ScalarFunction } from "./mod.ts";
import { compileRegex } from "./regex.ts";

const context = testContext();

function call(name: string, ...values: t.Value[]): t.Value {
  const overloads =
    (builtins().operators.get(name) ?? builtins().functions.get(name)) as ScalarFunction[];
  const found = overloads.find(({ args }) => args[0] === t.text && args.length === values.length)!;
  return found.bind({ ...found, context })(...values);
}

Deno.test("patterns that defeat backtracking finish on long texts", () => {
  const text = "a".repeat(20_000);
  assertEquals(compileRegex("^(a+)+(?=a*b)").test(text, context), false);
  assertEquals([...compileRegex("a|a*b").matches(text, context)].length, text.length);
  assertEquals([...compileRegex("^(a|a*b)*$").matches(text, context)], [[[0, 20_000], [
    19_999,
    20_000,
  ]]]);
  assertEquals(call("~~", text, `${"%a_".repeat(50)}%b`), false);
});

Deno.test("excessive sizes are refused with an SQLSTATE", () => {
  const cases: [string, () => unknown][] = [
    ["2201B", () => compileRegex("^(a*)*\\1b").test("a".repeat(60), context)],
    ["2201B", () => compileRegex("((a{255}){255}){255}").test("a", context)],
    ["2201B", () => compileRegex("(".repeat(50_000))],
    ["54001", () => t.jsonb.parse("[".repeat(100_000), context)],
    ["54001", () => t.jsonpath.parse("(".repeat(100_000), context)],
    ["54000", () => t.arrayOf(t.int4).parse("{".repeat(100_000), context)],
    ["54000", () => call("repeat", "ab", 2 ** 30)],
    ["54000", () => call("lpad", "", 2 ** 30)],
    ["54000", () => arrayWithElement(new t.SqlArray([1]), [2 ** 30], 1)],
    ["54000", () => jsonbAssign(null, [2 ** 30], true)],
    ["22003", () => t.numeric.parse("1e999999999", context)],
    ["0A000", () => call("crypt", "secret", call("gen_salt", "bf", 31))],
  ];
  for (const [code, run] of cases) {
    assertEquals(assertThrows(run, SqlError).code, code, String(run));
  }
});

Deno.test("mutated text and binary input is either read or refused with an `SqlError` (seeded)", () => {
  const counts = { read: 0, refused: 0 };
  const attempt = (label: string, run: () => unknown) => {
    try {
      run();
      counts.read++;
    } catch (error) {
      assert(error instanceof SqlError, `${label}: ${error}`);
      counts.refused++;
    }
  };

  for (const seed of drawSeeds([7])) {
    const below = randomIntegers(seed);
    for (const type of [...t.BUILTIN_TYPES, t.arrayOf(t.int4)] as t.Type[]) {
      const samples = SAMPLES[type.name] ?? [];
      for (const sample of samples.flatMap((one) => [one, one, one, one])) {
        const other = samples[below(samples.length)]!;
        const text = sample.slice(0, below(sample.length + 1)) + other.slice(below(other.length));
        attempt(`${type.name} ${text}`, () => type.format(type.parse(text, context), context));
        attempt(`binary ${type.name} ${sample}`, () => {
          const bytes = type.send!(type.parse(sample, context), context).slice();
          bytes[below(bytes.length)] = below(256);
          type.format(type.receive!(bytes, context), context);
        });
      }
    }
  }
  assert(counts.read > 0 && counts.refused > 0, JSON.stringify(counts));
});

Deno.test("`decrypt` undoes `encrypt` for lengths around a block", () => {
  const [encrypt, decrypt] = ["encrypt", "decrypt"].map((name) => {
    const [found] = builtins().functions.get(name) as [ScalarFunction];
    return (data: t.Value) => found.bind({ ...found, context })(data, Uint8Array.of(1), "aes");
  });
  for (const length of [0, 15, 16, 17]) {
    assertEquals(decrypt!(encrypt!(new Uint8Array(length))), new Uint8Array(length));
  }
});

Deno.test("each way to nest the input of a type has a limit", async () => {
  await using db = await Engine.open();
  await db.query("create extension ltree");
  const cases = [
    ["$1::tsquery", "!", "a", ""],
    ["$1::tsquery", "(", "a", ")"],
    ["$1::ltxtquery", "!", "a", ""],
    ["$1::ltxtquery", "(", "a", ")"],
    ["$1::jsonpath", "$[", "1", "]"],
    ["'' ~ $1", "(", "a", ")"],
  ] as const;
  for (const [expression, open, inner, close] of cases) {
    const run = (depth: number) =>
      db.query(`select ${expression}`, [open.repeat(depth) + inner + close.repeat(depth)]);
    await run(9);
    // The stack would still hold this many levels.
    await assertRejects(() => run(1_100), SqlError, undefined, expression + open);
  }
});

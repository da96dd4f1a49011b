import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { formatCaseFile, parseCaseFile } from "./case_file.ts";
import { checkCase, type Place, recordFile, type System } from "./recorded_cases.ts";

const HEAD = "# Recorded from a calculator.\n\n== sums\n";

type Answers = Record<string, string>;

/** A system that looks its answers up, by `input` or by `input in variant`. */
function systemOf(ours: Answers, theirs: Answers = {}): System {
  const starter = (answers: Answers) => ({ variant }: Place) =>
    Promise.resolve({
      run: (input: string) =>
        Promise.resolve(answers[`${input} in ${variant}`] ?? answers[input] ?? ""),
      [Symbol.asyncDispose]: () => Promise.resolve(),
    });
  return {
    folder: new URL("file:///"),
    variants: () => ["hex"],
    startOurs: starter(ours),
    startIncumbent: starter(theirs),
  };
}

function check(steps: string, ours: Answers, variant?: string): Promise<void> {
  return checkCase(systemOf(ours), "sums", parseCaseFile(HEAD + steps).cases[0]!, variant);
}

async function recorded(text: string, system: System, isOnlyOurs = false): Promise<string> {
  const file = parseCaseFile(text);
  await recordFile(system, "sums", file, isOnlyOurs);
  return formatCaseFile(file);
}

Deno.test("a case fails when our answer changes", async () => {
  await check("1+1 => 2\nclear", { "1+1": "2" });
  await assertRejects(() => check("1+1 => 2", { "1+1": "3" }), Error, "sums.cases:4: 1+1");
  await assertRejects(() => check("clear", { clear: "oops" }), Error, "but we gave: oops");
  await assertRejects(() => check("", {}), Error, "has no step");
});

Deno.test("a known difference fails when our answer changes, when it is gone, and without a reason", async () => {
  const steps = "1/0 => error\n  differs: We follow IEEE 754. => Infinity";
  await check(steps, { "1/0": "Infinity" });
  await assertRejects(() => check(steps, { "1/0": "garbage" }), Error, "but is now: garbage");
  await assertRejects(() => check(steps, { "1/0": "error" }), Error, "no longer differs");
  await assertRejects(
    () => check("1/0 => error\n  differs: => Infinity", { "1/0": "Infinity" }),
    Error,
    "has no reason",
  );
});

Deno.test("a variant has the usual answer unless it has its own", async () => {
  const steps = "1+1 => 2\n9+1 => 10\n  in hex: => a";
  await check(steps, { "1+1": "2", "9+1": "a" }, "hex");
  await assertRejects(() => check(steps, { "1+1": "2", "9+1": "10" }, "hex"), Error, "expected: a");
});

Deno.test("a file reads back as it was written", () => {
  const text = `${HEAD}# A comment
a => b => c
f(x => 1)
  =>
two
  | lines
  |
  => one
  =>
  => three
  differs: Why.
  => ours
  => too
  in hex:
  differs: Why not. => 1
`;
  const file = parseCaseFile(text);
  assertEquals(formatCaseFile(file), text);
  assertEquals(
    file.cases[0]!.steps.map(({ input, expectations }) => [input, expectations.get("")!.answer]),
    [["a", "b => c"], ["f(x => 1)", ""], ["two\nlines\n", "one\n\nthree"]],
  );
});

Deno.test("a file must say where its answers come from, and have only steps", () => {
  assertThrows(() => parseCaseFile("== sums\n1+1 => 2"), SyntaxError, "Recorded from");
  assertThrows(() => parseCaseFile(`${HEAD}1+1\n  differ: x`), SyntaxError, "line 5");
  assertThrows(() => parseCaseFile("# Not recorded: ours.\n1+1"), SyntaxError, "line 2");
});

Deno.test("recording keeps reasons, drops mended differences, and leaves new ones without a reason", async () => {
  const before =
    `${HEAD}kept => 1\n  differs: Why. => 2\nmended => 1\n  differs: Why. => 2\nnew\nbase\n`;
  const system = systemOf(
    { kept: "3", mended: "1", new: "5", base: "10", "base in hex": "a" },
    { kept: "1", mended: "1", new: "4", base: "10", "base in hex": "a" },
  );
  assertEquals(
    await recorded(before, system),
    `${HEAD}kept => 1\n  differs: Why. => 3\nmended => 1\nnew => 4\n  differs: => 5\n` +
      "base => 10\n  in hex: => a\n",
  );
});

Deno.test("recording without the incumbent changes no expected answer", async () => {
  const system = systemOf({ a: "ours", b: "ours" });
  assertEquals(
    await recorded(`${HEAD}a => 1\n`, system, true),
    `${HEAD}a => 1\n  differs: => ours\n`,
  );
  const head = "# Not recorded: the answers are from the specification.\n== sums\n";
  assertEquals(
    await recorded(`${head}a => 1\nb\n`, system),
    `${head}a => 1\n  differs: => ours\nb => ours\n`,
  );
});

import { assertEquals } from "@std/assert";
import { listInvocations } from "./package_scripts.ts";
import { expandWord, splitCommands } from "./shell_commands.ts";

Deno.test("`splitCommands()` finds the commands, and tells which of them stand alone", () => {
  const script = `# a comment; with a semicolon
A="x y" cross-env B=1 one 'a;b' \\
  c#d 2>&1 >out && two $(inner | x)
if three; then four; fi
five | six
psql <<SQL
select 1; it's
SQL
seven "unclosed`;
  const commands = splitCommands(script);

  assertEquals(commands.map(({ words, isNested }) => [words.join("|"), isNested]), [
    ["one|a;b|c#d", false],
    ["two|$(inner | x)", false],
    ["three", true],
    ["four", true],
    ["five", true],
    ["six", true],
    ["psql", true],
    ['seven|"unclosed', false],
  ]);
  assertEquals(commands[0]!.assignments, [["A", '"x y"'], ["B", "1"]]);
  assertEquals(commands[0]!.outputFile, "out");
});

Deno.test("`expandWord()` has no value for what needs a program or another variable", () => {
  const words = [`"$A/\${A}"'$A'\\$`, "$B", "$(date)", "`date`", "${A:-b}", "'${{ secrets.A }}'"];
  const [known, ...others] = words.map((word) => expandWord(word, { A: "a" }));
  assertEquals(known, "a/a$A$");
  assertEquals(new Set(others), new Set([undefined]));
});

Deno.test("`listInvocations()` follows scripts through package managers, wrappers and circles", () => {
  const scripts = { pretest: "tsc", test: "run-s unit:*", "unit:a": "c8 -r lcov mocha a && npm t" };
  const invocations = listInvocations(
    "sh -c 'pnpm --loglevel warn run test -- -b'",
    { scripts, dependencies: [], workspaces: [] },
  );
  assertEquals(invocations.slice(1).map(({ words }) => words.join(" ")), [
    "test -b",
    "tsc",
    "run-s unit:*",
    "unit:a",
    "mocha a",
    "test",
  ]);
});

import { assert, assertEquals, assertStrictEquals, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed, IS_ALLOWED } from "../../_internal/testing/permissions.ts";
import { readConfig, ROOT } from "../_project.ts";

async function deno(cwd: string, command: string, ...rest: string[]) {
  const args = [command, "--no-check", "--no-prompt", "--quiet", ...STD_FLAGS, ...rest];
  const options = { args, cwd, stdin: "null", env: { NO_COLOR: "1" } } as const;
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), options).output();
  const decoder = new TextDecoder();
  return { success, out: decoder.decode(stdout), err: decoder.decode(stderr) };
}

/** Commands whose code catches the denial, or gets it from a callback. None may use the network. */
const DENIED = [
  { granted: "-RW", module: "git", args: ["init", "x"], flag: "--allow-env" },
  { granted: "-RE", module: "git", args: ["init", "x"], flag: "--allow-write" },
  { granted: "-R", module: "raft", args: ["status"], flag: "--allow-net" },
  { granted: "-RWE", module: "orm", args: ["postgres", "serve", "--port=0"], flag: "--allow-net" },
];

for (const { granted, module, args, flag } of DENIED) {
  Deno.test(`\`${module} ${args.join(" ")}\` names ${flag} in one line`, async () => {
    using folder = temporaryFolder();
    const program = join(ROOT, readConfig().exports[`./${module}/cli`]!);
    const { success, err } = await deno(folder.path, "run", granted, program, ...args);
    assert(!success);
    assertEquals(err.trimEnd().split("\n").length, 1, err);
    assertStringIncludes(err, flag);
  });
}

Deno.test("the commands of `loki` load without read access to their source", async () => {
  for (const command of ["serve", "agent", "search"]) {
    const { success, err } = await deno(
      ROOT,
      "run",
      "-ES",
      "servers/loki/cli.ts",
      command,
      "--help",
    );
    assert(success, err);
  }
});

const TESTING = import.meta.resolve("../../_internal/testing/");
const FILES = {
  "a_test.ts": `
    import "@std/assert";
    import { ifAllowed } from "${TESTING}permissions.ts";
    const read = () => void Deno.statSync(".");
    Deno.test("needs nothing", () => {});
    Deno.test("is not marked", read);
    ifAllowed.test("is marked", read);
    ifAllowed.test("has options", { ignore: false }, read);
    ifAllowed.test({ name: "is ignored anyway", ignore: true, fn: read });`,
  "b_test.ts": `
    import "${TESTING}whole_file_if_allowed.ts";
    import "./reads.ts";
    Deno.test("has loaded", () => {});`,
  "reads.ts": `Deno.statSync(".");`,
};

/** Runs `deno test` on the files above, and returns the outcome of each test by its name. */
async function outcomesWith(...flags: string[]) {
  using folder = temporaryFolder();
  for (const [name, text] of Object.entries(FILES)) {
    Deno.writeTextFileSync(join(folder.path, name), text);
  }

  const { success, out } = await deno(folder.path, "test", "--reporter=pretty", ...flags, ".");
  const lines = out.matchAll(/^(?<name>.+) \.\.\. (?<outcome>ok|ignored|FAILED) /gm);
  const outcomes = Array.from(lines, ({ groups }) => [groups!["name"], groups!["outcome"]]);
  return { success, outcomes: Object.fromEntries(outcomes), out };
}

Deno.test("plain `deno test` ignores the marked tests, and fails others that lack a permission", async () => {
  const { outcomes, out } = await outcomesWith();
  assertEquals(outcomes, {
    "needs nothing": "ok",
    "is not marked": "FAILED",
    "is marked": "ignored",
    "has options": "ignored",
    "is ignored anyway": "ignored",
    "the whole file (ignored: needs -A)": "ignored",
  });
  assertStringIncludes(out, "1 passed | 1 failed | 4 ignored");
});

Deno.test("`deno test -A` runs the marked tests", async () => {
  const { success, outcomes, out } = await outcomesWith("-A");
  assert(success, out);
  assertEquals(outcomes, {
    "needs nothing": "ok",
    "is not marked": "ok",
    "is marked": "ok",
    "has options": "ok",
    "is ignored anyway": "ignored",
    "has loaded": "ok",
  });
});

Deno.test("the marked tests run in the project's tasks", () => {
  assert(IS_ALLOWED);
  assertStrictEquals(ifAllowed.test, Deno.test);
});

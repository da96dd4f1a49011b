/**
 * Runs one kind of tests and ends with the plain line `N passed, N failed, N skipped`.
 *
 * `unit` runs every test but the conformance ones, with the examples in the documentation;
 * `conformance` runs the published suites and prints a line each, and fails where
 * one is missing that no `--skip=` names (see `docs/conformance.md`); `soak` runs the unit tests in
 * their full size. Further arguments go to `deno test`, a value after `=`
 * (`.ci/run_tests.ts unit [argument of std.ts] kv/`).
 */
import { TextLineStream } from "@std/streams";
import { listFiles, ROOT } from "./_project.ts";
import { findSuites, SUITES_FOLDER } from "./_suites.ts";

interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

interface Case {
  file: string;
  name: string;
  outcome: keyof Counts;
}

const ENTITIES: Record<string, string> = {
  "&lt;": "<",
  "&gt;": ">",
  "&amp;": "&",
  "&quot;": '"',
  "&apos;": "'",
};

function decode(text: string): string {
  return text.replaceAll(/&(?:lt|gt|amp|quot|apos);/g, (entity) => ENTITIES[entity]!)
    .replaceAll(
      /&#(x[0-9a-f]+|\d+);/gi,
      (_, code: string) =>
        String.fromCodePoint(Number(code.toLowerCase().startsWith("x") ? `0${code}` : code)),
    );
}

/** Reads the cases of a JUnit report as `deno test` writes it. */
export function readReport(xml: string): Case[] {
  const cases: Case[] = [];
  for (const suite of xml.matchAll(/<testsuite name="([^"]*)"[^>]*>([\s\S]*?)<\/testsuite>/g)) {
    const pattern = /<testcase name="([^"]*)"[^>]*?(?:\/>|>([\s\S]*?)<\/testcase>)/g;
    for (const [, name, body = ""] of suite[2]!.matchAll(pattern)) {
      const outcome = /<(failure|error)\b/.test(body)
        ? "failed"
        : body.includes("<skipped")
        ? "skipped"
        : "passed";
      cases.push({ file: decode(suite[1]!), name: decode(name!), outcome });
    }
  }
  return cases;
}

function count(cases: Iterable<Case>): Counts {
  const counts = { passed: 0, failed: 0, skipped: 0 };
  for (const { outcome } of cases) counts[outcome]++;
  return counts;
}

function line({ passed, failed, skipped }: Counts): string {
  return `${passed} passed, ${failed} failed, ${skipped} skipped`;
}

interface Run {
  success: boolean;
  cases: Case[];
}

/** Runs one `deno test`, and passes its output on by whole lines. */
async function runProcess(args: string[], env: Record<string, string>): Promise<Run> {
  const report = Deno.makeTempFileSync({ prefix: "groundwork-junit-", suffix: ".xml" });
  const child = new Deno.Command(Deno.execPath(), {
    args: ["test", "-A", `--junit-path=${report}`, ...args],
    cwd: ROOT,
    stdin: "null",
    stdout: "piped",
    stderr: "inherit",
    env,
  }).spawn();
  const lines = child.stdout.pipeThrough(new TextDecoderStream()).pipeThrough(new TextLineStream());
  for await (const text of lines) console.log(text);
  const { success } = await child.status;
  const cases = readReport(Deno.readTextFileSync(report));
  Deno.removeSync(report);
  return { success, cases };
}

/** The top-level folders and files that can hold tests or examples, the largest first. */
function topLevel(): string[] {
  const files = listFiles().filter((path) => /\.(?:ts|md)$/.test(path));
  return [...Map.groupBy(files, (path) => path.split("/")[0]!)]
    .sort(([, one], [, other]) => other.length - one.length).map(([name]) => name);
}

/**
 * Runs each target in a process of its own. `--parallel` would make them threads
 * of one process, where a child that one test spawns briefly holds ports and locks that another has closed.
 */
async function runAll(kind: string, flags: string[], named: string[]): Promise<Run[]> {
  const conformance = listFiles().filter((path) => path.endsWith("_conformance_test.ts"));
  // `deno task ok` checks the types of tests and examples.
  const args = [...new Set([...flags, "--no-check"])];
  if (kind === "unit") args.push("--doc");
  if (kind !== "conformance") args.push(...conformance.map((path) => `--ignore=${path}`));
  if (named.length === 0) args.push("--permit-no-files");
  const targets = named.length > 0 ? named : kind === "conformance" ? conformance : topLevel();
  const env = {
    GROUNDWORK_SUITES: SUITES_FOLDER,
    ...(kind === "soak" && { GROUNDWORK_SOAK: "1" }),
  };
  const runs: Run[] = [];
  const waiting = targets.values();
  // One more than there are cores, since many tests wait.
  const length = kind === "soak" ? 1 : navigator.hardwareConcurrency + 1;
  await Promise.all(Array.from({ length }, async () => {
    for (const target of waiting) runs.push(await runProcess([...args, target], env));
  }));
  return runs;
}

if (import.meta.main) {
  const [kind = "unit", ...rest] = Deno.args;
  const flags = rest.filter((argument) => /^--(?!skip=)/.test(argument));
  const targets = rest.filter((argument) => !argument.startsWith("--"));
  const complete = kind !== "conformance" ||
    findSuites(targets.length > 0 ? targets : [""], rest);
  const runs = await runAll(kind, flags, targets);
  const success = runs.every((run) => run.success);
  const cases = runs.flatMap((run) => run.cases);
  const counts = count(cases);
  // A file that does not load leaves no case behind: the run failed all the same.
  if ((!success || !complete) && counts.failed === 0) counts.failed = 1;
  if (kind === "conformance") {
    const files = [...new Set(cases.map(({ file }) => file))];
    for (const file of files) {
      const own = cases.filter((testCase) => testCase.file === file);
      console.log(`${file}: ${line(count(own))}`);
      for (const { name } of own.filter(({ outcome }) => outcome === "skipped")) {
        console.log(`  skipped: ${name}`);
      }
    }
  } else {
    for (const { name } of cases.filter(({ outcome }) => outcome === "skipped")) {
      console.log(`skipped: ${name}`);
    }
  }
  for (const { file, name, outcome } of cases) {
    if (outcome === "failed") console.log(`failed: ${file}: ${name}`);
  }
  console.log(line(counts));
  Deno.exit(success && complete ? 0 : 1);
}

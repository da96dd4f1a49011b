/**
 * `deno task coverage FOLDER…` runs the unit tests of some folders, and lists what they never run there:
 * for each file its share of lines, the ranges of the others, and the functions that are never called.
 */
import { relative } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { listPublished, ROOT } from "../_project.ts";
import { selectFiles } from "./_plan.ts";

interface FileCoverage {
  lines: number;
  missed: number[];
  uncalled: string[];
}

/** Reads a report in the format of LCOV. */
export function readCoverage(text: string): Map<string, FileCoverage> {
  const records = text.split(/^SF:/m).slice(1);
  return new Map(records.map((record) => {
    const all = (pattern: RegExp) => record.match(pattern) ?? [];
    return [record.split("\n", 1)[0]!, {
      lines: all(/^DA:/gm).length,
      missed: all(/(?<=^DA:)\d+(?=,0$)/gm).map(Number),
      uncalled: [...all(/(?<=^FNDA:0,).+/gm)],
    }];
  }));
}

/** Writes ascending numbers as `1-3 7`. */
export function formatRanges(numbers: readonly number[]): string {
  return numbers.map((number, at) => {
    if (numbers[at - 1] !== number - 1) return ` ${number}`;
    return numbers[at + 1] === number + 1 ? "" : `-${number}`;
  }).join("").trimStart();
}

async function main(folders: string[], flags: string[]): Promise<number> {
  using profiles = temporaryFolder();
  const deno = (args: string[], stdout: "piped" | "inherit") =>
    new Deno.Command(Deno.execPath(), { args, cwd: ROOT, stdout, stderr: "inherit" }).output();
  const coverage = [`--coverage=${profiles.path}`, "--coverage-raw-data-only"];
  const runner = ["run", "-A", ...flags, ".ci/test/run_tests.ts", "unit"];
  const { code } = await deno([...runner, ...flags, ...coverage, ...folders], "inherit");
  const { stdout } = await deno(["coverage", "--lcov", "--include=^file:", profiles.path], "piped");
  const report = readCoverage(new TextDecoder().decode(stdout));
  const byPath = new Map(report.entries().map(([path, file]) => [relative(ROOT, path), file]));
  const published = new Set(listPublished());
  const total = { lines: 0, missed: 0 };
  const share = (lines: number, missed: number) => `${Math.floor(100 - 100 * missed / lines)} %`;
  for (const path of selectFiles(folders)) {
    if (!published.has(path) || !path.endsWith(".ts")) continue;
    const file = byPath.get(path);
    if (file === undefined) console.log(`${path}: never loaded, or it has only types`);
    if (file === undefined) continue;
    total.lines += file.lines;
    total.missed += file.missed.length;
    if (file.missed.length === 0) continue;
    console.log(`${path}: ${share(file.lines, file.missed.length)}; ${formatRanges(file.missed)}`);
    if (file.uncalled.length > 0) console.log(`  never called: ${file.uncalled.join(", ")}`);
  }
  console.log(`The tests run ${share(total.lines, total.missed)} of ${total.lines} loaded lines`);
  return code;
}

if (import.meta.main) {
  const folders = Deno.args.filter((argument) => !argument.startsWith("--"));
  if (folders.length === 0) console.error("Name a folder: deno task coverage servers/loki");
  const flags = Deno.args.filter((argument) => argument.startsWith("--"));
  Deno.exit(folders.length === 0 ? 2 : await main(folders, flags));
}

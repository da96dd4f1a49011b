/** A folder with the current source, and with the tests, the manual and the test runner of a release. */
import { dirname, join } from "@std/path";
import * as posix from "@std/path/posix";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { listFiles, pathFromRoot, ROOT } from "../_project.ts";
import { type Choice, isTestCode } from "./_choice.ts";
import { correct, type Correction } from "./_correct.ts";
import type { Read } from "./_names.ts";

/** The commit whose programs must keep working. */
export const RELEASE: string = fs.readFileSync(
  new URL("./previous_release", import.meta.url),
  "utf8",
).trim();

/** Unpacks the release into an empty folder, and lists its files. */
export function unpackRelease(folder: string): string[] {
  const archive = join(folder, "release.tar");
  try {
    execFileSync("git", ["archive", `--output=${archive}`, RELEASE], { cwd: ROOT });
  } catch (cause) {
    const advice = "a shallow clone needs `git fetch --unshallow`";
    throw new Error(`Cannot unpack the release ${RELEASE}: ${advice}`, { cause });
  }

  execFileSync("tar", ["-xf", archive, "-C", folder]);
  fs.rmSync(archive);
  return listFiles(folder).map((path) => posix.relative(pathFromRoot(folder), path));
}

/** Returns a function that reads each file of a folder once. */
export function readerOf(folder: string): Read {
  const texts = new Map<string, string>();
  return (path) => {
    if (!texts.has(path) && fs.existsSync(join(folder, path))) {
      texts.set(path, fs.readFileSync(join(folder, path), "utf8"));
    }
    return texts.get(path);
  };
}

/** It quotes private files by name and line, so it must be of the same version as they are. */
const PLANTED_BUGS = "raft/simulation/testdata/mutants.ts";

function comesFromRelease(path: string): boolean {
  if (path === PLANTED_BUGS) return false;
  return isTestCode(path) || path.endsWith(".md") || path.startsWith(".ci/test/");
}

/** Replaces the source of an unpacked release by the current one, and removes all other tests. */
export function replaceSource(
  folder: string,
  releasedFiles: readonly string[],
  tests: readonly string[],
  choice: Choice,
): void {
  const moved = choice.movedNames(tests);
  const prepare = (path: string): string => {
    fs.mkdirSync(dirname(join(folder, path)), { recursive: true });
    return join(folder, path);
  };

  for (const path of releasedFiles) {
    const isKept = path.endsWith("_test.ts") ? tests.includes(path) : comesFromRelease(path);
    if (!isKept) fs.rmSync(join(folder, path));
  }
  for (const path of listFiles()) {
    if (!comesFromRelease(path)) fs.copyFileSync(join(ROOT, path), prepare(path));
  }

  // Users import from the entry points, so a name may move between the files behind them.
  for (const { used, entry } of moved) {
    const specifier = `./${posix.relative(posix.dirname(used.path), entry.path)}`;
    const statement = `export { ${entry.name} as ${used.name} } from "${specifier}";\n`;
    fs.appendFileSync(prepare(used.path), statement);
  }
}

/** Corrects those of the release's files that the folder still has. */
export function applyCorrections(folder: string, corrections: readonly Correction[]): void {
  for (const [file, entries] of Map.groupBy(corrections, ({ file }) => file)) {
    const path = join(folder, file);
    if (!comesFromRelease(file)) {
      throw new Error(`Cannot correct ${file}: it is not part of a test`);
    }
    if (!fs.existsSync(path)) continue;
    fs.writeFileSync(path, correct(fs.readFileSync(path, "utf8"), entries));
  }
}

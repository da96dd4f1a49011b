/** Published test data: which there is, by the table in `CONTRIBUTING.md`, and what is missing. */
import { join } from "@std/path";
import { SUITES } from "../_internal/testing/suites.ts";
import { ROOT } from "./_project.ts";

export interface Suite {
  /** Its folder in that of all suites. */
  folder: string;
  /** Repository and commit. */
  source: string;
  /** The test or benchmark that reads it. */
  usedBy: string;
}

export function readSuites(): Suite[] {
  const page = Deno.readTextFileSync(join(ROOT, "CONTRIBUTING.md"));
  const row = /^\| `([\w/]+|[\w-]+)` +\| (.+?) +\| .+? +\| `(\S+\.ts)` +\|$/gm;
  return [...page.matchAll(row)].map(([, folder, source, usedBy]) => ({
    folder: folder!,
    source: source!,
    usedBy: usedBy!,
  }));
}

function isThere(folder: string): boolean {
  try {
    return Deno.statSync(join(SUITES, folder)).isDirectory;
  } catch {
    return false;
  }
}

/**
 * Looks for the suites that some files need. Names those that are left out, as `--skip=` among the
 * arguments says, and those that are missing all the same: then it returns false.
 */
export function findSuites(files: readonly string[], args: readonly string[]): boolean {
  const skipped = args.filter((argument) => argument.startsWith("--skip="))
    .flatMap((argument) => argument.slice("--skip=".length).split(","));
  let complete = true;
  for (const { folder, source, usedBy } of readSuites()) {
    if (!files.some((file) => usedBy.startsWith(file)) || isThere(folder)) continue;
    if (skipped.includes("all") || skipped.includes(folder)) {
      console.log(`skipped suite: ${folder} (${source}), which ${usedBy} reads`);
    } else {
      complete = false;
      console.error(
        `Missing suite: ${folder} (${source}), which ${usedBy} reads. Run \`deno task suites\`, or ` +
          `see CONTRIBUTING.md; --skip=${folder} leaves it out.`,
      );
    }
  }
  return complete;
}

/**
 * Keeps the two runs of `--reuse-workers=check` apart. Vitest begins with the files that its cache has as
 * failed, and those would then run before any file whose state could rescue them.
 */
import { promises } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { basename } from "node:path";
import type { TestFiles } from "./test_files.ts";
import { wrapMethod } from "./wrappers.ts";

const CACHE_FILE = "results.json";
/** The cache of versions 2 to 4, and that of 5. A report of the user's may have the same name. */
const CACHE_TEXT = /^\{"version":(?:"[^"]*","results":\[|\d+,"projects":\{)/;
/** Only the comparison of Vitest's default sequencer has this. A project's own order stays. */
const DEFAULT_ORDER = /\baState\.failed\b/;

/** A test file in one project, as sequencers get it. */
interface Specification {
  readonly moduleId: string;
  readonly project: unknown;
}

/** Lets the Vitest of this process read its cache of results, but not change it. */
export function keepResultsCache(): void {
  // Version 5 writes a draft, and renames that.
  const drafts = new Set<unknown>();

  wrapMethod(promises, "writeFile", (writeFile) =>
    function (...args) {
      const [path, text] = args;
      const name = typeof path === "string" ? basename(path) : "";
      const mayBeCache = name === CACHE_FILE || name.startsWith(".tmp-");
      if (!mayBeCache || typeof text !== "string" || !CACHE_TEXT.test(text)) {
        return writeFile.apply(this, args);
      }
      if (name !== CACHE_FILE) drafts.add(path);
      return Promise.resolve();
    });
  wrapMethod(promises, "rename", (rename) =>
    function (...args) {
      return drafts.delete(args[0]) ? Promise.resolve() : rename.apply(this, args);
    });
  syncBuiltinESMExports();
}

/**
 * Makes the Vitest of this process run some files after the others of their project. Its sequencer is out of
 * reach, and a project may have no cache, so this changes the result of the sequencer's `sort()`.
 */
export function runLast(names: readonly string[], testFiles: TestFiles): void {
  const last = new Set(names);
  const isLast = ({ moduleId }: Specification) => Number(last.has(testFiles.nameOfPath(moduleId)));

  wrapMethod(Array.prototype, "sort", (sort) =>
    function (...args) {
      const files = sort.apply(this, args) as Specification[];
      if (typeof files[0]?.moduleId !== "string" || !DEFAULT_ORDER.test(String(args[0]))) {
        return files;
      }

      // A worker is replaced when the project changes.
      const projects = [...new Set(files.map(({ project }) => project))];
      const placeOf = ({ project }: Specification) => projects.indexOf(project);
      return sort.call(
        files,
        (a: Specification, b: Specification) => placeOf(a) - placeOf(b) || isLast(a) - isLast(b),
      );
    });
}

/**
 * Checks the pages. Fails on links and paths that lead nowhere, on pages that the manual's index lacks,
 * and on the phrases that the linter refuses in the source.
 */
import { join } from "@std/path";
import { dirname, join as joinPosix } from "@std/path/posix";
import { sectionsOf } from "../../cloud/services/elasticsearch/manual.ts";
import { listFiles, ROOT, TEST_CODE } from "../_project.ts";
import { findPhrases } from "./_words.ts";

const INDEX = "docs/README.md";
/** The architecture, and each module's API reference, have indexes of their own. */
const OTHER_INDEX = /^(?:ARCHITECTURE|docs\/api\/\w+)\.md$/;
/** A block or span of code, in which brackets are not links. */
const CODE = /^ *```.*?^ *```$|`[^`\n]*`/gms;
const RELATIVE_LINK = /\]\((?![a-z]+:)([^)#\s]*)(?:#([^)]*))?\)/g;
/** A page's path from the root or from a module. After a folder's name, it is another project's. */
const PAGE_PATH = /(?<![\w-]\/|\w)(docs\/[\w/]+\.md)(?:#([\w-]+))?/g;
/** Git's files cite the pages of git-lfs. */
const FOREIGN = /^git\//;

/** Returns a line for each problem. `read()` returns the text of one of the `files`. */
export function findBrokenLinks(
  files: readonly string[],
  read: (path: string) => string,
): string[] {
  const problems: string[] = [];
  const indexed = new Set([INDEX]);
  const known = new Set(files);
  const anchors = new Map<string, string[]>();
  const anchorsOf = (path: string): string[] => {
    if (!anchors.has(path)) anchors.set(path, sectionsOf(read(path)).map(({ anchor }) => anchor));
    return anchors.get(path)!;
  };

  const check = (from: string, path: string, anchor: string | undefined): void => {
    if (from === INDEX || OTHER_INDEX.test(from)) indexed.add(path);
    if (!known.has(path) && !files.some((file) => file.startsWith(path.replace(/\/?$/, "/")))) {
      problems.push(`${from}: ${path} does not exist`);
    } else if (anchor && !anchorsOf(path).includes(anchor)) {
      problems.push(`${from}: ${path} has no heading #${anchor}`);
    }
  };
  for (const file of files) {
    if (file.endsWith(".md")) {
      for (const [, path, anchor] of read(file).replace(CODE, "").matchAll(RELATIVE_LINK)) {
        check(file, path ? joinPosix(dirname(file), path) : file, anchor);
      }
    } else if (file.endsWith(".ts") && !FOREIGN.test(file)) {
      for (const [, path, anchor] of read(file).matchAll(PAGE_PATH)) {
        // Tests make up files with one-letter names, which no page has.
        if (!TEST_CODE.test(file) || !/\/\w\.md$/.test(path!)) check(file, path!, anchor);
      }
    }
  }
  const unlisted = files.filter((file) => /^docs\/.*\.md$/.test(file) && !indexed.has(file));
  return [...problems, ...unlisted.map((page) => `${INDEX}: add a link to ${page}`)];
}

if (import.meta.main) {
  const problems = findBrokenLinks(listFiles(), (path) => Deno.readTextFileSync(join(ROOT, path)));
  for (const page of listFiles().filter((path) => path.endsWith(".md"))) {
    const text = Deno.readTextFileSync(join(ROOT, page));
    for (const { range: [start], message } of findPhrases(text)) {
      problems.push(`${page}:${text.slice(0, start).split("\n").length}: ${message}`);
    }
  }

  for (const problem of problems) console.error(problem);
  Deno.exit(problems.length === 0 ? 0 : 1);
}

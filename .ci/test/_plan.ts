/** Which files a run of tests loads, and in which processes. */
import { dirname, join, normalize } from "@std/path/posix";
import { findChromium } from "../../_internal/testing/browser.ts";
import { expectedSeconds } from "./_durations.ts";
import { examplesOf } from "./_examples.ts";
import { DENO_APP_FOLDER, listFiles, ROOT } from "../_project.ts";
import {
  CONFORMANCE_FILE,
  E2E_FILE,
  E2E_MARK,
  type Kind,
  QUICK_MARK,
  SLOW_COMMENT,
} from "./kinds.ts";
import { importsOf } from "../_imports.ts";

/** Test files, or files with examples, that one process runs in turn, in one isolate. */
export interface Batch {
  files: string[];
  isExamples: boolean;
}

/** The processes that run at once: more than there are cores, since many tests wait. */
export const PROCESSES: number = navigator.hardwareConcurrency + 2;
/** Enough to keep all cores busy to the end, and few enough to share the cost of a start. */
const BATCHES_PER_PROCESS = 4;
const MIN_BATCH_SECONDS = 16;
/** Such a file may leave something running, which would fail a test of the next. It runs alone. */
const UNSANITIZED = /\bsanitize\w+: false/;
const TEST_HELPER = /(^|\/)(_test_[^/]*|testdata\/.*|testing\/.*)\.ts$/;

function read(path: string): string {
  return Deno.readTextFileSync(join(ROOT, path));
}

/** Tells whether a file, or a helper through which it registers tests, gives one a mark. */
export function hasMark(path: string, mark: string, seen = new Set<string>()): boolean {
  if (seen.has(path)) return false;
  seen.add(path);
  const source = read(path);
  return source.includes(mark) || importsOf(source)
    .filter((specifier) => specifier.startsWith("."))
    .map((specifier) => join(dirname(path), specifier))
    .some((target) => TEST_HELPER.test(target) && hasMark(target, mark, seen));
}

function mayLeak(path: string): boolean {
  const isSkipped = path.endsWith("_browser_test.ts") && findChromium() === undefined;
  return !isSkipped && UNSANITIZED.test(read(path));
}

function belongs(path: string, kind: Kind): boolean {
  if (kind === "file") return true;
  if (CONFORMANCE_FILE.test(path) !== (kind === "conformance")) return false;
  if (kind === "unit") return !E2E_FILE.test(path);
  return kind !== "e2e" || E2E_FILE.test(path) || hasMark(path, E2E_MARK);
}

/** Lists the files among some files and folders; those of the whole project if there are none. */
export function selectFiles(targets: readonly string[]): string[] {
  const roots = targets.map((target) => normalize(target.replaceAll("\\", "/")).replace(/\/$/, ""));
  return listFiles().filter((path) => !path.startsWith(DENO_APP_FOLDER)).filter((path) =>
    roots.length === 0 || roots.some((root) => root === "." || `${path}/`.startsWith(`${root}/`))
  );
}

/** Picks the files that have tests of a kind. */
export function testsAmong(files: readonly string[], kind: Kind): string[] {
  return files.filter((path) => path.endsWith("_test.ts") && belongs(path, kind));
}

export function isSlow(path: string): boolean {
  return path.endsWith("_test.ts") && SLOW_COMMENT.test(read(path));
}

export function hasQuickTests(path: string): boolean {
  return !isSlow(path) || hasMark(path, QUICK_MARK);
}

/** Cuts each module's files into groups of about equal time. Neighbours load the same code. */
export function groupByTime(kind: Kind, files: readonly string[]): string[][] {
  const share = expectedSeconds(kind, files) / (PROCESSES * BATCHES_PER_PROCESS);
  const limitSeconds = Math.max(share, MIN_BATCH_SECONDS);
  const groups: string[][] = [];
  for (const module of Map.groupBy(files, (path) => path.split("/")[0]).values()) {
    let seconds = Infinity;
    for (const file of module) {
      if (seconds + expectedSeconds(kind, [file]) > limitSeconds) {
        groups.push([]);
        seconds = 0;
      }
      groups.at(-1)!.push(file);
      seconds += expectedSeconds(kind, [file]);
    }
  }
  return groups;
}

/** Plans a run over some files. The longest batch comes first, or cores would be idle at the end. */
export function planTests(kind: Kind, files: readonly string[]): Batch[] {
  const tests = testsAmong(files, kind);
  const canShare = kind === "unit" || kind === "e2e";
  const alone = tests.filter((path) => !canShare || mayLeak(path));
  const shared = tests.filter((path) => !alone.includes(path));
  const groups = [...alone.map((path) => [path]), ...groupByTime(kind, shared)];

  const examples = kind === "e2e" || kind === "file"
    ? files.filter((path) => /(?<!_test)\.ts$|\.md$/.test(path) && examplesOf(path).size > 0)
    : [];
  const batches = [
    ...groups.map((files) => ({ files, isExamples: false })),
    ...groupByTime(kind, examples).map((files) => ({ files, isExamples: true })),
  ];
  return batches.sort((a, b) => expectedSeconds(kind, b.files) - expectedSeconds(kind, a.files));
}

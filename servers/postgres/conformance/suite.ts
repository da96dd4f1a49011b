/** Code shared by the runners of the SQL suites. They reach a database only by its URL. */

/** An empty database. */
export interface Target extends AsyncDisposable {
  readonly url: string;
}

export interface Refusals {
  readonly total: number;
  /** A description of each of them that does not fail on the target. */
  readonly accepted: string[];
}

/** The outcome of one file of a suite. */
export interface FileResult {
  readonly name: string;
  /** The number of statements, records or specs that are judged. */
  readonly total: number;
  /** A description of each of them that differs. */
  readonly failures: string[];
  /** For a regression script, its statements that fail in PostgreSQL, whether judged or not. */
  readonly refusals?: Refusals;
}

export interface RunOptions {
  /** The folder of all SQL suites. */
  readonly folder: string;
  /** The files to run; all if there are none. */
  readonly names: readonly string[];
  open(): Promise<Target>;
}

export type Runner = (options: RunOptions) => AsyncIterable<FileResult>;

/**
 * Reads a list in `lists/`: the files of a suite that are run, in order, each with the lines at which the
 * cases begin that PostgreSQL 15.18, or for `postgres18` 18.6, answers as published.
 */
export function readApplicable(suite: "postgres" | "postgres18" | "duckdb"): Map<string, number[]> {
  const rows = Deno.readTextFileSync(new URL(`./lists/${suite}.txt`, import.meta.url)).trim()
    .split(/\r?\n/).map((row) => row.split(" "));
  return new Map(rows.map(([file, ...lines]) => [file!, lines.map(Number)]));
}

export function listFiles(folder: string): string[] {
  return Array.from(Deno.readDirSync(folder), ({ name }) => name).sort(
    new Intl.Collator("en", { numeric: true }).compare,
  );
}

/** Whether a file is named, without its extension, or is in a folder that is. */
export function isSelected(path: string, names: readonly string[]): boolean {
  return names.length === 0 || path.split(/[/.]/).some((part) => names.includes(part));
}

/** Runs a program on a file, and gives its output and its errors in the order they came. */
export async function runOnFile(
  command: string[],
  file: string,
  env: Record<string, string>,
): Promise<string> {
  const { stdout } = await new Deno.Command("sh", {
    args: ["-c", 'exec "$@" < "$0" 2>&1', file, ...command],
    env,
  }).output();
  return new TextDecoder().decode(stdout);
}

/** A few lines of each side, from the first that differs. */
export function describeDifference(expected: readonly string[], actual: readonly string[]): string {
  let first = 0;
  while (first < expected.length && expected[first] === actual[first]) first++;
  const show = (mark: string, lines: readonly string[]) =>
    lines.slice(first, first + 4).filter(Boolean).map((line) => `  ${mark} ${line.slice(0, 200)}`);
  return [...show("-", expected), ...show("+", actual)].join("\n");
}

/** The sqllogictest format, and how each of its three dialects compares results. */
import { createHash } from "node:crypto";
import { describeDifference } from "./suite.ts";

export interface LogicRecord {
  readonly line: number;
  /** The words of the first line, such as `query`, `II`, `rowsort`. */
  readonly words: string[];
  readonly sql: string;
  readonly expected: string[];
}

export type Cell = string | boolean | null;

export interface Dialect {
  /** Prints a value of a column whose type is `I`, `R` or `T`. */
  print(cell: Cell, type: string | undefined): string;
  /** Splits a line of results into values. */
  split(line: string): string[];
  /** The relative difference up to which numbers are equal. */
  readonly tolerance: number;
}

export const SQLITE: Dialect = {
  print(cell, type) {
    if (cell === null) return "NULL";
    if (type === "T") return String(cell).replace(/[^ -~]/g, "@") || "(empty)";
    return type === "R" ? Number(cell).toFixed(3) : String(Math.trunc(Number(cell)));
  },
  split: (line) => [line],
  tolerance: 0,
};

/** Its files give fractions to six places. */
export const DUCKDB: Dialect = {
  print: (cell) => String(cell ?? "NULL") || "(empty)",
  split: (line) => line.trim().split(/\s*\t\s*/),
  tolerance: 1e-6,
};

export const TPCH: Dialect = {
  ...DUCKDB,
  split: (line) => line.trim().split(/\s+/),
  tolerance: 1e-12,
};

/** The records of a file, without those in loops and those for other databases. */
export function* parseRecords(text: string): Iterable<LogicRecord> {
  const lines = text.split(/\r?\n/);
  let loops = 0;
  for (let at = 0; at < lines.length && lines[at] !== "halt"; at++) {
    const words = lines[at]!.trim().split(/\s+/);
    if (/^(concurrent)?(loop|foreach)$/.test(words[0]!)) loops++;
    if (words[0] === "endloop") loops--;
    if (words[0] !== "statement" && words[0] !== "query") continue;
    const skipped = loops > 0 ||
      /^(skipif postgresql|onlyif (?!postgresql))/.test(lines[at - 1] ?? "");
    const line = at + 1;
    while (lines[at]) at++;
    const [sql = "", expected] = lines.slice(line, at).join("\n").split(/^----$\n?/m);
    if (!skipped) yield { line, words, sql, expected: expected ? expected.split("\n") : [] };
  }
}

function numberOf(text: string): number {
  return /^(true|false)$/i.test(text) ? Number(text.length === 4) : Number(text || NaN);
}

function isSame(expected: string, actual: string, tolerance: number): boolean {
  const [a, b] = [numberOf(expected), numberOf(actual)];
  const allowed = /[.e]/.test(expected + actual) ? tolerance * Math.max(1, Math.abs(a)) : 0;
  return expected === actual || Math.abs(a - b) <= allowed;
}

/** How the rows differ from those that a record expects, if they do. */
export function compareRows(
  { words, expected }: LogicRecord,
  rows: Cell[][],
  dialect: Dialect,
): string | undefined {
  const arrange = (lines: string[]) => {
    const sorted = words.includes("rowsort") || words.includes("sort") ? lines.toSorted() : lines;
    const values = sorted.flatMap((line) => line.split(/\t(?!$)/)).flatMap(dialect.split);
    return words.includes("valuesort") ? values.sort() : values;
  };
  let actual = arrange(
    rows.map((row) => row.map((cell, at) => dialect.print(cell, words[1]?.[at])).join("\t")),
  );
  const wanted = expected.length === rows.length
    ? arrange(expected)
    : expected.flatMap(dialect.split);
  if (/^\d+ values hashing to/.test(wanted[0] ?? "")) {
    actual = [
      `${actual.length} values hashing to ${
        createHash("md5").update(`${actual.join("\n")}\n`).digest("hex")
      }`,
    ];
  }
  const aligned = actual.map((value, at) =>
    isSame(wanted[at] ?? "", value, dialect.tolerance) ? wanted[at]! : value
  );
  return JSON.stringify(aligned) === JSON.stringify(wanted)
    ? undefined
    : describeDifference(wanted, aligned);
}

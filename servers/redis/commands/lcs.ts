/** LCS: the longest common subsequence of two strings. */
import { BytesValue, CommandError, type Value } from "../data/values.ts";
import { flag, OptionTable, valued } from "./_options.ts";
import { integer } from "./args.ts";
import type { Caller } from "./caller.ts";

const MAX_TABLE_CELLS = 100_000_000;

/** A part of the subsequence that is unbroken in both strings. */
interface Run {
  startA: number;
  startB: number;
  length: number;
}

/** Returns a function that gives the length of the subsequence for any two prefixes, by their lengths. */
function tabulate(a: string, b: string): (i: number, j: number) => number {
  const width = b.length + 1;
  const cells = (a.length + 1) * width;
  if (cells > MAX_TABLE_CELLS) {
    throw new CommandError(
      "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len",
    );
  }

  const table = new Uint32Array(cells);
  for (let i = 1; i <= a.length; i++) {
    for (let j = 1; j <= b.length; j++) {
      const cell = i * width + j;
      table[cell] = a.charCodeAt(i - 1) === b.charCodeAt(j - 1)
        ? table[cell - width - 1]! + 1
        : Math.max(table[cell - width]!, table[cell - 1]!);
    }
  }
  return (i, j) => table[i * width + j]!;
}

/** Returns the runs from the last to the first. Where there is a choice, it skips a byte of `b`. */
function commonRuns(a: string, b: string): Run[] {
  const lengthAt = tabulate(a, b);
  const runs: Run[] = [];
  let i = a.length;
  let j = b.length;
  while (lengthAt(i, j) > 0) {
    let length = 0;
    while (length < i && a[i - length - 1] === b[j - length - 1]) length++;
    i -= length;
    j -= length;

    if (length > 0) runs.push({ startA: i, startB: j, length });
    else if (lengthAt(i, j - 1) === lengthAt(i, j)) j--;
    else i--;
  }
  return runs;
}

/** The form of the reply. */
interface Format {
  onlyLength?: boolean;
  listsRuns?: boolean;
  withRunLengths?: boolean;
  minRunLength: number;
}

const OPTIONS = new OptionTable<Format>({
  idx: flag("listsRuns", true),
  len: flag("onlyLength", true),
  minmatchlen: valued("minRunLength", (text) => integer(text)),
  withmatchlen: flag("withRunLengths", true),
});

function textOf(value: Value = ""): string {
  if (typeof value === "string" || value instanceof BytesValue) return value.toString();
  throw new CommandError("ERR The specified keys must contain string values");
}

function replyRuns(client: Caller, runs: Run[], { minRunLength, withRunLengths }: Format): void {
  const shown = runs.filter(({ length }) => length >= minRunLength);
  client.array(shown.length);
  for (const { startA, startB, length } of shown) {
    client.array(withRunLengths ? 3 : 2);
    for (const start of [startA, startB]) {
      client.array(2);
      client.int(start);
      client.int(start + length - 1);
    }
    if (withRunLengths) client.int(length);
  }
}

/** Runs LCS, in time and memory proportional to the product of the lengths. */
export function lcs(client: Caller, args: string[]): void {
  const values = args.slice(1, 3).map((key) => client.db.read(key));
  const [a, b] = values.map(textOf) as [string, string];
  const format = OPTIONS.read(client, args, 3, { minRunLength: 0 });
  if (format.onlyLength && format.listsRuns) {
    throw new CommandError("ERR If you want both the length and indexes, please just use IDX.");
  }

  const runs = commonRuns(a, b);
  const common = runs.map(({ startA, length }) => a.slice(startA, startA + length)).reverse().join(
    "",
  );
  if (format.onlyLength) return client.int(common.length);
  if (!format.listsRuns) return client.bulk(common);

  client.map(2);
  client.bulk("matches");
  replyRuns(client, runs, format);
  client.field("len", common.length);
}

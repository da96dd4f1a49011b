/**
 * Writes down what a step of a recorded case did, in plain text.
 *
 * ```text
 * Auto-merging a                       Standard output.
 * (stderr) error: ...                  An error, whatever its words.
 * (exit) 0 1                           The exit code of each run of `git`, unless all are 0.
 * (ref) .git/HEAD: ref: refs/heads/x   Paths are relative to the repository `w`.
 * (reflog) .git/logs/HEAD: +OLD NEW TIME MESSAGE
 * (index) a:2: 100644 35eb524          An entry, with its stage in a conflict.
 * (new file) ../c/a: same as a         It has the content that `a` had before the step.
 * (file) a:
 *     2 -a line that is gone           With its old number.
 *     2 +a line that is new            With its new number.
 * ```
 *
 * A line that does not end in a line feed ends in `\`. Bytes that would be hard to see are escapes,
 * and `\0{9}` is a run of them. Object ids in changes are cut to 7 digits.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import type { ByteString } from "../_bytes.ts";
import type { Change } from "./_test_sandbox.ts";

/** What a step did. */
export interface Result {
  out: ByteString;
  err: ByteString;
  codes: number[];
  changes: Change[];
}

const ESCAPES: Record<string, string> = { "\0": "\\0", "\r": "\\r", "\x1b": "\\e" };
// deno-lint-ignore no-control-regex
const HARD_TO_SEE = /\0{5,}|[\0-\x08\x0b-\x1f\x7f]|[ \t]$/g;
const OBJECT_ID = /\b([0-9a-f]{7})(?:[0-9a-f]{33}|[0-9a-f]{57})\b/g;
/** A longer line is broken after each run of NULs. */
const LONG_LINE = 120;
const REF_FILE = /\.git\/(?:.*\/)?(?:refs\/.*|[A-Z_]*HEAD)$/;
const REFLOG_FILE = /\.git\/(?:.*\/)?logs\//;
const USUAL_COMMITTER = / C O Mitter <committer@example\.com> (\d+) -0700/;

function hexEscape(character: string): string {
  return `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`;
}

function linesOf(text: ByteString): ByteString[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? [];
}

/** Shows UTF-8 as text, and the high bytes of any other line as escapes. */
function decode(line: ByteString): string {
  if (!/[\x80-\xff]/.test(line)) return line;
  const text = Buffer.from(line, "latin1").toString("utf8");
  return /[\ufffd\ufeff\x80-\xa0]/.test(text) ? line.replace(/[\x80-\xff]/g, hexEscape) : text;
}

function printable(line: ByteString): string {
  const ended = line.endsWith("\n") ? line.slice(0, -1) : `${line}\\`;
  return decode(ended).replace(
    HARD_TO_SEE,
    (found) => found.length > 1 ? `\\0{${found.length}}` : ESCAPES[found] ?? hexEscape(found),
  );
}

function streamLines(text: ByteString): string[] {
  return linesOf(text)
    .flatMap((line) => line.length > LONG_LINE ? line.split(/(?<=\0)(?=[^\0\n])/) : [line])
    .map(printable);
}

/** Lists the lines that are not in a longest common subsequence, each with its number and sign. */
function changedLines(before: ByteString[], after: ByteString[]): [number, ByteString][] {
  // common[i][j] is the length of such a sequence for the lines from i and from j on.
  const common = Array.from({ length: before.length + 1 }, () => new Uint16Array(after.length + 1));
  for (let i = before.length - 1; i >= 0; i--) {
    for (let j = after.length - 1; j >= 0; j--) {
      common[i]![j] = before[i] === after[j]
        ? common[i + 1]![j + 1]! + 1
        : Math.max(common[i + 1]![j]!, common[i]![j + 1]!);
    }
  }

  const changed: [number, ByteString][] = [];
  for (let i = 0, j = 0; i < before.length || j < after.length;) {
    if (before[i] === after[j]) {
      i++;
      j++;
    } else if (i < before.length && common[i]![j] === common[i + 1]![j]) {
      changed.push([i + 1, `-${before[i++]}`]);
    } else {
      changed.push([j + 1, `+${after[j++]}`]);
    }
  }
  return changed;
}

/** Puts a single line beside its heading, and more below it. */
function under(heading: string, lines: string[]): string[] {
  if (lines.length === 1) return [`${heading}: ${lines[0]}`];
  return [`${heading}:`, ...lines.map((line) => line === "" ? "" : `    ${line}`)];
}

function relativePath(path: string): string {
  return path.startsWith("w/") && path !== "w/" ? path.slice("w/".length) : `../${path}`;
}

function describeReflog(name: string, before: ByteString, after: ByteString): string[] {
  const entries = changedLines(linesOf(before), linesOf(after)).map(([, entry]) =>
    printable(entry.replace(OBJECT_ID, "$1").replace(USUAL_COMMITTER, " $1"))
  );
  return under(`(reflog) ${name}`, entries.length > 0 ? entries : ["(empty)"]);
}

function describeFile(name: string, { before, after = "", sameAs }: Change): string[] {
  // The dots tell a full id from one that Git itself abbreviated.
  const show = (line: ByteString) => printable(line).replace(OBJECT_ID, "$1…");
  const heading = `(${before === undefined ? "new file" : "file"}) ${name}`;
  if (sameAs !== undefined) return [`${heading}: same as ${relativePath(sameAs)}`];
  if (after === "") return [`${heading}: (empty)`];
  if (before === undefined) return under(heading, linesOf(after).map(show));

  const lines = changedLines(linesOf(before), linesOf(after));
  return under(heading, lines.map(([number, line]) => `${number} ${show(line)}`));
}

function describeChange(change: Change): string[] {
  const { kind, path, before, after } = change;
  const name = relativePath(path);
  if (kind === "index") {
    const entry = after?.replace(OBJECT_ID, "$1") ?? "(gone)";
    return [`(index) ${name.replace(/^\.git\/index\//, "")}: ${entry}`];
  }

  const isReflog = kind === "file" && REFLOG_FILE.test(path);
  const isRef = kind === "file" && REF_FILE.test(path) && !path.endsWith("/FETCH_HEAD");
  if (after === undefined) {
    return [`(${isReflog ? "reflog" : isRef ? "ref" : kind}) ${name}: (gone)`];
  }
  if (kind === "folder") return [`(new folder) ${name}`];
  if (kind === "link") return [`(link) ${name}: ${after}`];
  if (kind === "mode") return [`(mode) ${name}: ${after}`];
  if (isReflog) return describeReflog(name, before ?? "", after);
  if (isRef) return under(`(ref) ${name}`, streamLines(after.replace(OBJECT_ID, "$1")));
  return describeFile(name, change);
}

/** Returns the answer to a step. */
export function answerOf({ out, err, codes, changes }: Result): string {
  const lines = [
    ...streamLines(out),
    ...streamLines(err).map((line) => `(stderr) ${line}`.trimEnd()),
    ...codes.some((code) => code !== 0) ? [`(exit) ${codes.join(" ")}`] : [],
    ...changes.flatMap(describeChange),
  ];
  return lines.length === 1 && lines[0] === "" ? "(an empty line)" : lines.join("\n");
}

/**
 * The syntax of patches (git-diff, "Generating patch text").
 *
 * The text is cut into tokens, each with a letter for its kind. A regular expression over those
 * letters finds the section of each file, and whatever it passes over is prose.
 *
 * @module
 */
import { type ByteString, trimSpaceEnd } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { unquotePath } from "../text/quote.ts";
import { decodeBlock } from "./_binary_patch.ts";
import type { BinaryHunk, FilePatch, PatchHunk } from "./apply_patch.ts";

/** A line, or a hunk or a binary block with all its lines. */
interface Token {
  readonly kind: string;
  /** The words that open its first line, and the rest of that line. */
  readonly keyword: string;
  readonly value: ByteString;
  readonly body: readonly ByteString[];
  /** Its place in the text, from 1. */
  readonly line: number;
}

/** The headers of a section, by keyword. */
type Headers = ReadonlyMap<string, Token>;
type Names = Pick<FilePatch, "oldName" | "newName" | "isNew" | "isDelete">;

const KEYWORDS = Object.entries({
  b: /^GIT binary patch$/,
  d: /^(delta|literal) (?=\d+$)/,
  g: /^diff --git /,
  h: /^@@ (?=-)/,
  n: /^\+\+\+ /,
  o: /^--- /,
  u: /^Binary files .* differ$/,
  x: /^((copy|rename) (from|to)|((dis)?similarity )?index|(deleted file|new file|new|old) mode) /,
});

/** A file in Git's format, a file of `diff -u`, or a stray hunk. */
const SECTION = /g[xon]*(?:bd{0,2}|u|h*)|onh+|h/g;

const RANGES =
  /^-(?<oldStart>\d+)(?:,(?<oldCount>\d+))? \+(?<newStart>\d+)(?:,(?<newCount>\d+))? @@(?<section>.*)/;
const INDEX = /^(?<oldId>[0-9a-f]+)\.\.(?<newId>[0-9a-f]+)(?: (?<mode>[0-7]+))?$/;
const QUOTED_NAME = /^"(?:[^"\\]|\\.)*"|(?<= )"(?:[^"\\]|\\.)*"$/g;
/** `diff -N` gives a file that does not exist the time 0. */
const ABSENT = /^\/dev\/null|\t(?:1969-12-31|1970-01-01) /;
const TIME_STAMP = / \d{4}-\d\d-\d\d \d\d:\d\d[^\t]*$/;

function malformed(line: number, problem: string): never {
  throw new GitError("invalid", `Cannot read line ${line} of the patch: ${problem}`);
}

function rangesOf(text: ByteString) {
  const groups = RANGES.exec(text)?.groups;
  return groups && {
    oldStart: Number(groups.oldStart),
    oldCount: Number(groups.oldCount ?? 1),
    newStart: Number(groups.newStart),
    newCount: Number(groups.newCount ?? 1),
    ...(groups.section ? { section: groups.section } : {}),
  };
}

/** The number of sides that a line of a hunk is on. Mail programs trim an empty line of context. */
const SIDES: Readonly<Record<string, number>> = { "": 2, " ": 2, "+": 1, "-": 1, "\\": 0 };

function hunkEnd(lines: readonly ByteString[], start: number, ranges: ByteString): number {
  const { oldCount = 0, newCount = 0 } = rangesOf(ranges) ?? {};
  let end = start;
  for (let seen = 0; seen < oldCount + newCount; end++) {
    const line = lines[end] ?? malformed(end + 1, "the patch ends in the middle of a hunk");
    seen += SIDES[line.charAt(0)] ??
      malformed(end + 1, "a line of a hunk must start with a space, `+` or `-`");
  }
  return lines[end]?.startsWith("\\ ") ? end + 1 : end;
}

function tokenize(text: ByteString): Token[] {
  const lines = text.replace(/\n$/, "").split("\n");
  const tokens: Token[] = [];

  for (let at = 0; at < lines.length;) {
    const first = lines[at++]!;
    const [kind, pattern] = KEYWORDS.find(([, pattern]) => pattern.test(first)) ?? [".", /^/];
    const [opening] = pattern.exec(first)!;
    const value = first.slice(opening.length);

    const isBlock = kind === "d" && tokens.slice(-2).some(({ kind }) => kind === "b");
    const blockEnd = isBlock ? lines.indexOf("", at) + 1 || lines.length : at;
    const end = kind === "h" ? hunkEnd(lines, at, value) : blockEnd;
    tokens.push({ kind, keyword: opening.trim(), value, body: lines.slice(at, end), line: at });
    at = end;
  }
  return tokens;
}

function textHunk({ value, body, line }: Token): PatchHunk {
  const ranges = rangesOf(value) ?? malformed(line, "expected `@@ -LINE,COUNT +LINE,COUNT @@`");
  const lines = body.filter((text) => text[0] !== "\\").map((text) => text || " ");
  const without = (sign: string) => lines.filter((text) => text[0] !== sign).length;
  if (without("+") !== ranges.oldCount || without("-") !== ranges.newCount) {
    malformed(line, "the hunk has more lines than its header says");
  }

  const unended = body.filter((_, i) => body[i + 1]?.startsWith("\\ "));
  const oldNoEnd = unended.some((text) => text[0] !== "+");
  const newNoEnd = unended.some((text) => text[0] !== "-");
  return { ...ranges, lines, oldNoEnd, newNoEnd, line };
}

function binaryChange({ keyword, value, body, line }: Token): BinaryHunk {
  const data = decodeBlock(body.filter((row) => row !== ""), Number(value)) ??
    malformed(line, "the binary data below it is damaged");
  return { kind: keyword as BinaryHunk["kind"], data };
}

/** The source of an expression for so many leading directories. */
function directories(count: number): string {
  return count > 0 ? `(?:[^/]*/+(?!/)){${count}}` : "";
}

function stripped(name: ByteString, count: number): ByteString | undefined {
  return new RegExp(`^${directories(count)}(.+)`, "s").exec(name)?.[1];
}

function unquoted(text: ByteString): ByteString {
  return unquotePath(text)?.path ?? text;
}

/** The path in a `---` or `+++` line. */
function labelPath(label: ByteString, strip: number): ByteString | undefined {
  const name = unquotePath(label)?.path ?? trimSpaceEnd(label.split("\t", 1)[0]!);
  return name === "/dev/null" ? undefined : stripped(name, strip);
}

/** Names may contain spaces, so the `diff --git` line is only clear if it has one path twice. */
function repeatedPath(names: ByteString, strip: number): ByteString | undefined {
  const prefix = directories(strip);
  const twice = new RegExp(`^${prefix}(.+?) ${prefix}\\1$`, "s");
  return twice.exec(names.replace(QUOTED_NAME, unquoted))?.[1];
}

function extendedNames(headers: Headers, strip: number): Names {
  const nameOf = (direction: string, label: string) => {
    const moved = headers.get(`rename ${direction}`) ?? headers.get(`copy ${direction}`);
    return stripped(unquoted(moved?.value ?? ""), strip - 1) ??
      labelPath(headers.get(label)?.value ?? "", strip) ??
      repeatedPath(headers.get("diff --git")!.value, strip);
  };

  const isNew = headers.has("new file mode");
  const isDelete = headers.has("deleted file mode");
  const oldName = isNew ? undefined : nameOf("from", "---");
  return { isNew, isDelete, oldName, newName: isDelete ? undefined : nameOf("to", "+++") };
}

/** Both labels of `diff -u` mean one file: the second, unless that is the first with a suffix. */
function unifiedNames(headers: Headers, strip: number): Names {
  const labels = ["---", "+++"].map((keyword) => headers.get(keyword)!.value);
  const absent = labels.findIndex((label) => ABSENT.test(label));
  const paths = labels.filter((_, side) => side !== absent)
    .flatMap((label) => labelPath(label.replace(TIME_STAMP, ""), strip) ?? []);
  const name = paths.find((path) => paths.at(-1)!.startsWith(path));

  const [oldName, newName] = labels.map((_, side) => side === absent ? undefined : name);
  return { oldName, newName, isNew: absent === 0, isDelete: absent === 1 };
}

function modeOf(header: Token | undefined): number | undefined {
  if (header === undefined) return undefined;
  const { value, line } = header;
  return /^[0-7]+\s*$/.test(value)
    ? parseInt(value, 8)
    : malformed(line, `'${value}' is not a file mode`);
}

function filePatch(section: readonly Token[], strip: number): FilePatch {
  const { kind, line } = section[0]!;
  const last = section.at(-1)!;
  if (kind === "h") malformed(line, "this hunk has no `---` and `+++` lines above it");
  if (last.kind === "b") malformed(last.line + 1, "expected `literal SIZE` or `delta SIZE`");

  const headers = new Map(section.map((token) => [token.keyword, token]));
  const names = (kind === "g" ? extendedNames : unifiedNames)(headers, strip);
  const { oldName, newName, isNew, isDelete } = names;
  const isNamed = oldName ? newName || isDelete : newName && isNew;
  if (!isNamed) malformed(line, `no file name is left with -p${strip}`);

  const either = (a: string, b: string) => headers.get(a) ?? headers.get(b);
  const { oldId = "", newId = "", mode } = INDEX.exec(headers.get("index")?.value ?? "")?.groups ??
    {};
  const [forward, reverse] = section.filter(({ kind }) => kind === "d").map(binaryChange);
  return {
    ...names,
    oldMode: modeOf(either("old mode", "deleted file mode")) ??
      (mode ? parseInt(mode, 8) : undefined),
    newMode: modeOf(either("new mode", "new file mode")),
    isRename: either("rename from", "rename to") !== undefined,
    isCopy: either("copy from", "copy to") !== undefined,
    score: parseInt(either("similarity index", "dissimilarity index")?.value ?? "0", 10),
    oldId,
    newId,
    binary: last.kind === "u" ? "unknown" : forward && { forward, reverse },
    hunks: section.filter(({ kind }) => kind === "h").map(textHunk),
    line,
  };
}

/** Parses the section of each file in a text. */
export function parseSections(text: ByteString, strip: number | undefined): FilePatch[] {
  const tokens = tokenize(text);
  const sections = [...tokens.map(({ kind }) => kind).join("").matchAll(SECTION)]
    .map(({ 0: kinds, index }) => tokens.slice(index, index + kinds.length))
    .filter(([first]) => first!.kind !== "h" || /^-\d/.test(first!.value));

  // A name without a directory shows that the author used no prefixes such as `b/`.
  const bare = sections.findIndex(([first, second]) =>
    first!.kind === "o" && !/^[^\t]*\//.test(second!.value)
  );
  return sections.map((section, i) =>
    filePatch(section, strip ?? (bare >= 0 && i >= bare ? 0 : 1))
  );
}

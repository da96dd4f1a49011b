/**
 * Patches in the formats of git-diff(1): parsing and reversing them, and their binary changes.
 *
 * @module
 */
import { zlib } from "../_builtins.ts";
import { type ByteString, concatBytes, splitLines, trimSpaceEnd } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { applyDelta } from "../objects/delta.ts";
import { unquotePath } from "../quote.ts";

/** A group of changed lines. */
export interface PatchHunk {
  /** First line before, from 1 (0 for none). */
  readonly oldStart: number;
  /** How many lines before. */
  readonly oldCount: number;
  /** First line after. */
  readonly newStart: number;
  /** How many lines after. */
  readonly newCount: number;
  /** Lines with their sign in front, without line feeds. */
  readonly lines: readonly ByteString[];
  /** The last line before has no line feed. */
  readonly oldNoEnd: boolean;
  /** The last line after has no line feed. */
  readonly newNoEnd: boolean;
  /** The rest of its header after the second `@@`, such as the name of a function. */
  readonly section?: ByteString;
  /** Line of the patch at which it starts. */
  readonly line: number;
}

/** A binary change. */
export interface BinaryHunk {
  /** The content itself, or a delta against what is there. */
  readonly kind: "literal" | "delta";
  /** Inflated. */
  readonly data: Uint8Array;
}

/** The changes that a patch makes to one file. */
export interface FilePatch {
  /** Path before; `undefined` for a new file. */
  oldName: ByteString | undefined;
  /** Path after; `undefined` for a deleted file. */
  newName: ByteString | undefined;
  /** Mode before, where it is told. */
  oldMode: number | undefined;
  /** Mode after, where it is told. */
  newMode: number | undefined;
  /** The file is made. */
  isNew: boolean;
  /** The file is removed. */
  isDelete: boolean;
  /** The file is moved. */
  isRename: boolean;
  /** The file is copied. */
  isCopy: boolean;
  /** Similarity in percent. */
  score: number;
  /** Id of the blob before, perhaps short; empty when it is not told. */
  oldId: ByteString;
  /** Id of the blob after. */
  newId: ByteString;
  /** A binary change; `unknown` when its content is not in the patch. */
  binary: { forward: BinaryHunk; reverse: BinaryHunk | undefined } | "unknown" | undefined;
  /** Changes of lines. */
  hunks: PatchHunk[];
  /** Line of the patch at which it starts. */
  line: number;
}

const BASE85 =
  "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz!#$%&()*+-;<=>?@^_`{|}~";
const DECODE85 = new Int16Array(256).fill(-1);
for (let i = 0; i < BASE85.length; i++) DECODE85[BASE85.charCodeAt(i)] = i;

const MAX_BINARY = 1 << 30;

/** An error in the line with the index `at`. */
function malformed(at: number, problem: string): GitError {
  return new GitError("invalid", `Cannot read line ${at + 1} of the patch: ${problem}`);
}

function decode85(text: ByteString, length: number, line: number): Uint8Array {
  const out = new Uint8Array(length);
  let at = 0;
  for (let i = 0; at < length; i += 5) {
    let value = 0;
    for (let k = 0; k < 5; k++) {
      const digit = DECODE85[text.charCodeAt(i + k)] ?? -1;
      if (digit < 0) throw malformed(line, "it is not in base 85");
      value = value * 85 + digit;
    }
    if (value > 0xffffffff) throw malformed(line, "it is not in base 85");
    for (let k = 0; k < 4 && at < length; k++) {
      out[at++] = Math.floor(value / 2 ** (24 - 8 * k)) & 255;
    }
  }
  return out;
}

/** How names in a patch become paths. */
export interface ParseOptions {
  /** How many leading parts of a path are dropped. Default 1, or 0 for names without a directory. */
  strip?: number | undefined;
}

class PatchParser {
  readonly #lines: ByteString[];
  #strip: number;
  /** Whether the names of a patch without `diff --git` decide how much is stripped. */
  readonly #guessesStrip: boolean;
  #at = 0;

  constructor(text: ByteString, strip: number | undefined) {
    this.#lines = text.split("\n");
    if (this.#lines.at(-1) === "") this.#lines.pop();
    this.#strip = strip ?? 1;
    this.#guessesStrip = strip === undefined;
  }

  #stripName(name: ByteString): ByteString | undefined {
    let rest = name;
    for (let i = 0; i < this.#strip; i++) {
      const slash = rest.indexOf("/");
      if (slash < 0) return undefined;
      rest = rest.slice(slash + 1).replace(/^\/+/, "");
    }
    return rest === "" ? undefined : rest;
  }

  #fileName(text: ByteString, stamp: boolean): ByteString | undefined {
    const quoted = unquotePath(text);
    let name: ByteString;
    if (quoted !== undefined) name = quoted.path;
    else {
      name = text;
      const tab = name.indexOf("\t");
      if (tab >= 0) name = name.slice(0, tab);
      else if (stamp) name = name.replace(/ \d{4}-\d\d-\d\d \d\d:\d\d.*$/, "");
    }
    if (name === "/dev/null") return undefined;
    return this.#stripName(trimSpaceEnd(name));
  }

  #plainName(text: ByteString): ByteString {
    return unquotePath(text)?.path ?? text;
  }

  #gitNames(text: ByteString): ByteString | undefined {
    // Without other lines both names have to be the same.
    const first = unquotePath(text);
    if (first !== undefined) {
      const second = unquotePath(text.slice(first.end + 1));
      const name = second?.path ?? text.slice(first.end + 1);
      const a = this.#stripName(first.path), b = this.#stripName(name);
      return a === b ? a : undefined;
    }
    for (let space = text.indexOf(" "); space >= 0; space = text.indexOf(" ", space + 1)) {
      const left = text.slice(0, space);
      let right = text.slice(space + 1);
      right = unquotePath(right)?.path ?? right;
      const a = this.#stripName(left), b = this.#stripName(right);
      if (a !== undefined && a === b) return a;
    }
    return undefined;
  }

  parse(): FilePatch[] {
    const out: FilePatch[] = [];
    while (this.#at < this.#lines.length) {
      const line = this.#lines[this.#at]!;
      if (line.startsWith("diff --git ")) {
        const patch = this.#git();
        if (patch !== undefined) out.push(patch);
        continue;
      }
      if (
        line.startsWith("--- ") && this.#lines[this.#at + 1]?.startsWith("+++ ") &&
        this.#lines[this.#at + 2]?.startsWith("@@ -")
      ) {
        out.push(this.#plain());
        continue;
      }
      if (/^@@ -\d+/.test(line)) {
        throw malformed(this.#at, "this hunk has no `---` and `+++` lines above it");
      }
      this.#at++;
    }
    return out;
  }

  #empty(): FilePatch {
    return {
      oldName: undefined,
      newName: undefined,
      oldMode: undefined,
      newMode: undefined,
      isNew: false,
      isDelete: false,
      isRename: false,
      isCopy: false,
      score: 0,
      oldId: "",
      newId: "",
      binary: undefined,
      hunks: [],
      line: this.#at + 1,
    };
  }

  #nameless(patch: FilePatch): GitError {
    return malformed(patch.line - 1, `no file name is left with -p${this.#strip}`);
  }

  #plain(): FilePatch {
    const patch = this.#empty();
    const before = this.#lines[this.#at]!.slice(4), after = this.#lines[this.#at + 1]!.slice(4);
    this.#at += 2;
    const epoch = /\t(?:1969-12-31|1970-01-01) /;
    // A new name without a directory has no prefix to strip.
    if (this.#guessesStrip && !after.split("\t", 1)[0]!.includes("/")) this.#strip = 0;

    const a = this.#fileName(before, true), b = this.#fileName(after, true);
    if (before.startsWith("/dev/null") || epoch.test(before)) {
      patch.isNew = true;
      patch.newName = b;
    } else if (after.startsWith("/dev/null") || epoch.test(after)) {
      patch.isDelete = true;
      patch.oldName = a;
    } else {
      // The shorter name is the one without `.orig` and the like.
      const name = a !== undefined && b !== undefined ? (b.length <= a.length ? b : a) : b ?? a;
      patch.oldName = patch.newName = name;
    }
    if (patch.oldName === undefined && patch.newName === undefined) {
      throw this.#nameless(patch);
    }
    this.#hunks(patch);
    return patch;
  }

  #git(): FilePatch | undefined {
    const patch = this.#empty();
    const common = this.#gitNames(this.#lines[this.#at]!.slice(11));
    this.#at++;
    const mode = (text: string): number => {
      if (!/^[0-7]+\s*$/.test(text)) {
        throw malformed(this.#at, `'${text}' is not a file mode`);
      }
      return parseInt(text, 8);
    };
    const stripOne = (name: ByteString): ByteString | undefined => {
      // Names of renames have no prefix.
      let rest: ByteString | undefined = name;
      for (let i = 0; i < this.#strip - 1 && rest !== undefined; i++) {
        const slash: number = rest.indexOf("/");
        rest = slash < 0 ? undefined : rest.slice(slash + 1);
      }
      return rest;
    };
    for (; this.#at < this.#lines.length; this.#at++) {
      const line = this.#lines[this.#at]!;
      if (line.startsWith("old mode ")) patch.oldMode = mode(line.slice(9));
      else if (line.startsWith("new mode ")) patch.newMode = mode(line.slice(9));
      else if (line.startsWith("deleted file mode ")) {
        patch.isDelete = true;
        patch.oldMode = mode(line.slice(18));
        patch.oldName = common;
      } else if (line.startsWith("new file mode ")) {
        patch.isNew = true;
        patch.newMode = mode(line.slice(14));
        patch.newName = common;
      } else if (/^(?:rename|copy) from /.test(line)) {
        patch[line.startsWith("rename") ? "isRename" : "isCopy"] = true;
        patch.oldName = stripOne(this.#plainName(line.slice(line.indexOf("from ") + 5)));
      } else if (/^(?:rename|copy) to /.test(line)) {
        patch[line.startsWith("rename") ? "isRename" : "isCopy"] = true;
        patch.newName = stripOne(this.#plainName(line.slice(line.indexOf("to ") + 3)));
      } else if (/^(?:dis)?similarity index /.test(line)) {
        patch.score = parseInt(line.slice(line.indexOf("index ") + 6), 10);
      } else if (line.startsWith("index ")) {
        const match = /^index ([0-9a-f]+)\.\.([0-9a-f]+)(?: ([0-7]+))?$/.exec(line);
        if (match !== null) {
          patch.oldId = match[1]!;
          patch.newId = match[2]!;
          if (match[3] !== undefined) patch.oldMode ??= parseInt(match[3], 8);
        }
      } else if (line.startsWith("--- ")) {
        const name = this.#fileName(line.slice(4), false);
        if (!patch.isNew && patch.oldName === undefined) patch.oldName = name;
      } else if (line.startsWith("+++ ")) {
        const name = this.#fileName(line.slice(4), false);
        if (!patch.isDelete && patch.newName === undefined) patch.newName = name;
      } else if (line.startsWith("@@ -")) break;
      else if (line === "GIT binary patch") {
        this.#at++;
        this.#binary(patch);
        break;
      } else if (/^Binary files .* differ$/.test(line)) {
        patch.binary = "unknown";
        this.#at++;
        break;
      } else break;
    }
    if (patch.oldName === undefined && !patch.isNew) patch.oldName = common;
    if (patch.newName === undefined && !patch.isDelete) patch.newName = common;
    if (patch.isNew) patch.oldName = undefined;
    if (patch.isDelete) patch.newName = undefined;
    if (patch.oldName === undefined && patch.newName === undefined) {
      throw this.#nameless(patch);
    }
    if (patch.binary === undefined) this.#hunks(patch);
    return patch;
  }

  #binaryHunk(): BinaryHunk | undefined {
    const match = /^(literal|delta) (\d+)$/.exec(this.#lines[this.#at] ?? "");
    if (match === null) return undefined;
    this.#at++;
    const size = Number(match[2]);
    if (size > MAX_BINARY) throw new GitError("limit", "A binary patch may hold 1 GiB at most");
    const parts: Uint8Array[] = [];
    for (; this.#at < this.#lines.length; this.#at++) {
      const line = this.#lines[this.#at]!;
      if (line === "") break;
      const c = line.charCodeAt(0);
      const length = c >= 65 && c <= 90 ? c - 64 : c >= 97 && c <= 122 ? c - 96 + 26 : 0;
      if (length === 0 || (line.length - 1) % 5 !== 0 || (line.length - 1) / 5 * 4 < length) {
        throw malformed(this.#at, "its first letter does not give its length");
      }
      parts.push(decode85(line.slice(1), length, this.#at));
    }
    this.#at++;
    let data: Uint8Array;
    try {
      data = zlib().inflateSync(concatBytes(parts), { maxOutputLength: size + 1 });
    } catch {
      throw malformed(this.#at - 1, "the binary data above it cannot be decompressed");
    }
    if (data.length !== size) {
      throw malformed(this.#at - 1, `the binary data above it does not have ${size} bytes`);
    }
    return { kind: match[1] as "literal" | "delta", data };
  }

  #binary(patch: FilePatch): void {
    const forward = this.#binaryHunk();
    if (forward === undefined) {
      throw malformed(this.#at, "expected `literal SIZE` or `delta SIZE`");
    }
    patch.binary = { forward, reverse: this.#binaryHunk() };
  }

  #hunks(patch: FilePatch): void {
    for (;;) {
      const header = /^@@ -(\d+)(?:,(\d+))? \+(\d+)(?:,(\d+))? @@(.*)/.exec(
        this.#lines[this.#at] ?? "",
      );
      if (header === null) {
        if (!this.#lines[this.#at]?.startsWith("@@ -")) return;
        throw malformed(this.#at, "expected `@@ -LINE,COUNT +LINE,COUNT @@`");
      }
      const start = this.#at + 1;
      const oldCount = Number(header[2] ?? 1), newCount = Number(header[4] ?? 1);
      this.#at++;
      let oldLeft = oldCount, newLeft = newCount;
      const lines: ByteString[] = [];
      let oldNoEnd = false, newNoEnd = false;
      while (oldLeft > 0 || newLeft > 0) {
        const line = this.#lines[this.#at];
        if (line === undefined) {
          throw malformed(this.#at, "the patch ends in the middle of a hunk");
        }
        const sign = line === "" ? " " : line[0];
        if (sign === " ") {
          oldLeft--;
          newLeft--;
          lines.push(line === "" ? " " : line);
        } else if (sign === "-") {
          oldLeft--;
          lines.push(line);
        } else if (sign === "+") {
          newLeft--;
          lines.push(line);
        } else if (sign !== "\\") {
          throw malformed(this.#at, "a line of a hunk must start with a space, `+` or `-`");
        }
        if (oldLeft < 0 || newLeft < 0) {
          throw malformed(this.#at, "the hunk has more lines than its header says");
        }
        this.#at++;
        if (this.#lines[this.#at]?.startsWith("\\ ")) {
          if (sign !== "+") oldNoEnd = true;
          if (sign !== "-") newNoEnd = true;
          this.#at++;
        }
      }
      patch.hunks.push({
        oldStart: Number(header[1]),
        oldCount,
        newStart: Number(header[3]),
        newCount,
        lines,
        oldNoEnd,
        newNoEnd,
        ...(header[5] ? { section: header[5] } : {}),
        line: start,
      });
    }
  }
}

/**
 * Parses all patches in a text. Throws `GitError` ("invalid").
 *
 * @see {@linkcode applyHunks} for an example.
 */
export function parsePatches(text: ByteString, options: ParseOptions = {}): FilePatch[] {
  return new PatchParser(text, options.strip).parse();
}

/** The same change, backwards. */
export function reversePatch(patch: FilePatch): FilePatch {
  return {
    ...patch,
    oldName: patch.newName,
    newName: patch.oldName,
    oldMode: patch.newMode ?? (patch.isDelete || patch.isNew ? undefined : patch.oldMode),
    newMode: patch.oldMode,
    isNew: patch.isDelete,
    isDelete: patch.isNew,
    oldId: patch.newId,
    newId: patch.oldId,
    binary: patch.binary === undefined || patch.binary === "unknown"
      ? patch.binary
      : patch.binary.reverse === undefined
      ? "unknown"
      : { forward: patch.binary.reverse, reverse: patch.binary.forward },
    hunks: patch.hunks.map((hunk) => ({
      ...hunk,
      oldStart: hunk.newStart,
      oldCount: hunk.newCount,
      newStart: hunk.oldStart,
      newCount: hunk.oldCount,
      oldNoEnd: hunk.newNoEnd,
      newNoEnd: hunk.oldNoEnd,
      lines: reorder(
        hunk.lines.map((line) =>
          line.startsWith("-")
            ? `+${line.slice(1)}`
            : line.startsWith("+")
            ? `-${line.slice(1)}`
            : line
        ),
      ),
    })),
  };
}

/** Removed lines come before added ones within each run of changes. */
function reorder(lines: readonly ByteString[]): ByteString[] {
  const out: ByteString[] = [];
  let added: ByteString[] = [];
  for (const line of lines) {
    if (line.startsWith("+")) added.push(line);
    else if (line.startsWith("-")) out.push(line);
    else {
      out.push(...added, line);
      added = [];
    }
  }
  return [...out, ...added];
}

/** Applies a binary change. Throws `GitError` ("corrupt"). */
export function applyBinary(data: Uint8Array, hunk: BinaryHunk): Uint8Array {
  return hunk.kind === "literal" ? hunk.data : applyDelta(data, hunk.data, MAX_BINARY);
}

/** A patch whose hunk headers count the lines that follow them, as an edited one needs. */
export function recountHunks(text: ByteString): ByteString {
  const lines = splitLines(text);
  let before = 0, after = 0;
  // A hunk that runs into anything but another hunk or file keeps its numbers.
  let endsCleanly = true;
  for (let at = lines.length - 1; at >= 0; at--) {
    const line = lines[at]!;
    if (/^[ \n-]/.test(line)) before++;
    if (/^[ \n+]/.test(line)) after++;
    if (/^[ \n+\\-]/.test(line)) continue;
    if (endsCleanly) {
      lines[at] = line.replace(/^@@ -(\d+)\S* \+(\d+)\S*/, `@@ -$1,${before} +$2,${after}`);
    }
    endsCleanly = /^(@@|diff) /.test(line);
    before = after = 0;
  }
  return lines.join("");
}

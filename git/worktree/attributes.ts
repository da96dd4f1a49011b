/**
 * Attributes of paths, from `.gitattributes` files and `info/attributes`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { inherited, PatternIndex } from "./pattern_index.ts";
import { unquotePath } from "../text/quote.ts";

/** `true` set, `false` unset, text a value. */
export type AttributeValue = boolean | ByteString;

/** A word such as `-diff` or `eol=lf`. Without a value, it makes the attribute unspecified. */
interface Assignment {
  readonly name: ByteString;
  readonly value: AttributeValue | undefined;
}

/** A line of an attributes file. Its subject is a pattern, or `[attr]` and the name of a macro. */
interface Line {
  readonly subject: ByteString;
  readonly assignments: readonly Assignment[];
}

const FILE_NAME = ".gitattributes";
const MACRO = "[attr]";
const BUILTIN = "[attr]binary -diff -merge -text\n";
const MAX_FILE_BYTES = 100 * 1024 * 1024;
const MAX_LINE_BYTES = 2048;
const BYTE_ORDER_MARK = /^\xef\xbb\xbf/;

// Only space, tab and CR are blank: other bytes may be parts of characters.
const LINE = /^[ \t\r]*(?:(?<quoted>"(?:[^"\\]|\\.)*")|(?<bare>[^ \t\r#"][^ \t\r]*))(?<words>.*)/s;
const WORD = /(?<sign>[-!]?)(?<name>[^ \t\r=]+)(?:=(?<text>[^ \t\r]*))?/g;

function assignmentOf({ groups }: RegExpMatchArray): Assignment {
  const { sign = "", name = "", text = true } = groups!;
  return { name, value: { "": text, "-": false, "!": undefined }[sign] };
}

function linesOf(content: ByteString = ""): Line[] {
  return (content.length > MAX_FILE_BYTES ? [] : content.replace(BYTE_ORDER_MARK, "").split("\n"))
    .filter((line) => line.length <= MAX_LINE_BYTES)
    .map((line) => LINE.exec(line)?.groups)
    .filter((parts) => parts !== undefined)
    .map(({ quoted, bare, words }) => ({
      subject: bare ?? unquotePath(quoted!)?.path ?? quoted!,
      assignments: Array.from(words!.matchAll(WORD), assignmentOf),
    }));
}

function isMacro({ subject }: Line): boolean {
  return subject.startsWith(MACRO);
}

/** Files the lines that have a pattern. Negative patterns mean nothing here. */
function indexLines(lines: readonly Line[], folder: ByteString, fold: boolean): PatternIndex<Line> {
  const index = new PatternIndex<Line>(folder, fold);
  for (const line of lines) {
    if (!isMacro(line) && !line.subject.startsWith("!")) index.add(line.subject, line);
  }
  return index;
}

/** Looks up attributes. */
export class Attributes {
  readonly #above: (path: ByteString) => readonly PatternIndex<Line>[];
  readonly #info: PatternIndex<Line>;
  /** Filled when the top folder is loaded, since only files that count from there define macros. */
  readonly #macros = new Map<ByteString, readonly Assignment[]>();
  /** The order in which attributes are listed. */
  readonly #ranks = new Map<ByteString, number>();

  /** `read` gives the text of a `.gitattributes` path; `globals` lower, `info` higher in precedence. */
  constructor(
    read: (path: ByteString) => ByteString | undefined,
    globals: ByteString[] = [],
    info?: ByteString,
    fold = false,
  ) {
    const infoLines = linesOf(info);
    this.#info = indexLines(infoLines, "", fold);

    this.#above = inherited((folder) => {
      const content = read(folder + FILE_NAME);
      if (folder !== "") {
        return content ? indexLines(this.#ranked(linesOf(content)), folder, fold) : undefined;
      }

      const lines = [BUILTIN, ...globals, content].flatMap(linesOf);
      for (
        const { subject, assignments } of this.#ranked(lines.concat(infoLines)).filter(isMacro)
      ) {
        this.#macros.set(subject.slice(MACRO.length), assignments);
      }
      return indexLines(lines, folder, fold);
    });
  }

  /** All attributes of a path, which ends in a slash if it is a folder. */
  get(path: ByteString): Map<ByteString, AttributeValue> {
    const isFolder = path.endsWith("/");
    const name = isFolder ? path.slice(0, -1) : path;

    const words: Assignment[] = [];
    for (const index of [...this.#above(name), this.#info]) {
      for (const line of index.find(name, isFolder)) words.push(...line.assignments);
    }

    const hasMacro = words.some((word) => this.#macros.has(word.name));
    const values = new Map<ByteString, AttributeValue>();
    for (const { name, value } of hasMacro ? this.#spellOut(words) : words) {
      if (value === undefined) values.delete(name);
      else values.set(name, value);
    }
    if (values.size < 2) return values;
    return new Map([...values].sort(([a], [b]) => this.#ranks.get(a)! - this.#ranks.get(b)!));
  }

  /** Ranks the names that some lines are the first to mention, and returns the lines. */
  #ranked(lines: Line[]): Line[] {
    for (const line of lines) {
      const names = line.assignments.map(({ name }) => name);
      if (isMacro(line)) names.unshift(line.subject.slice(MACRO.length));
      for (const name of names) this.#ranks.set(name, this.#ranks.get(name) ?? this.#ranks.size);
    }
    return lines;
  }

  /** Empties `words` into a list that has each macro's words before its last mention, if that sets it. */
  #spellOut(words: Assignment[]): Assignment[] {
    const mentioned = new Set<ByteString>();
    const spelled: Assignment[] = [];

    for (let word = words.pop(); word !== undefined; word = words.pop()) {
      const expands = word.value === true && !mentioned.has(word.name);
      if (expands) words.push(...this.#macros.get(word.name) ?? []);
      mentioned.add(word.name);
      spelled.push(word);
    }
    return spelled.reverse();
  }
}

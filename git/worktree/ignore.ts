/**
 * Ignore rules (gitignore): the last pattern that matches decides; a directory that is ignored
 * hides what is in it.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { readTextIfAny } from "../_files.ts";
import { inherited, PatternIndex } from "./pattern_index.ts";

/** Which rule decided. */
export interface IgnoreMatch {
  readonly text: ByteString;
  readonly negative: boolean;
  readonly source: ByteString;
  readonly line: number;
}

/** The line without the spaces at its end, unless a backslash is before them. */
function withoutTrailingSpaces(line: ByteString): ByteString {
  let end = line.length;
  while (line.charCodeAt(end - 1) === 32) end--;
  let slashes = 0;
  while (line.charCodeAt(end - 1 - slashes) === 92) slashes++;
  // An odd backslash escapes the first of the spaces.
  return line.slice(0, slashes % 2 === 1 && end < line.length ? end + 1 : end);
}

const NO_PATTERN = /^!?\/?$/;

/** The lines of an ignore file that are rules. */
export function parseIgnore(content: ByteString, source: ByteString = ""): IgnoreMatch[] {
  return content.replace(/^\xef\xbb\xbf/, "").split(/\r?\n|\r$/)
    .map(withoutTrailingSpaces)
    .map((text, at) => ({ text, negative: text.startsWith("!"), source, line: at + 1 }))
    .filter(({ text }) => !text.startsWith("#") && !NO_PATTERN.test(text));
}

type RuleIndex = PatternIndex<IgnoreMatch>;

function addRule(index: RuleIndex, rule: IgnoreMatch): void {
  index.add(rule.text.replace(/^!/, ""), rule);
}

function addRules(index: RuleIndex, content: ByteString, source?: ByteString): RuleIndex {
  for (const rule of parseIgnore(content, source)) addRule(index, rule);
  return index;
}

/** The rules of a worktree. */
export class IgnoreRules {
  readonly #outer: RuleIndex;
  readonly #given: RuleIndex;
  readonly #above: (path: ByteString) => readonly RuleIndex[];
  readonly #ignoredDirectories = new Map<ByteString, IgnoreMatch | undefined>();

  /** `read` gives the text of a path in the worktree; `file` replaces `.gitignore`, "" for none. */
  constructor(
    read: (path: ByteString) => ByteString | undefined,
    fold = false,
    file: ByteString | undefined = ".gitignore",
  ) {
    this.#outer = new PatternIndex("", fold);
    this.#given = new PatternIndex("", fold);
    this.#above = inherited((folder) => {
      const content = file && read(folder + file);
      return content ? addRules(new PatternIndex(folder, fold), content, folder + file) : undefined;
    });
  }

  /** Adds the rules of a file outside the worktree; later files win. */
  addFile(path: ByteString): void {
    addRules(this.#outer, readTextIfAny(path) ?? "", path);
  }

  /** Adds rules in the format of an ignore file, which win over all files. */
  addLines(content: ByteString): void {
    addRules(this.#given, content);
  }

  /**
   * Adds a pattern of the command line, which wins over all files. Unlike a line, it cannot be a
   * comment, and keeps its trailing spaces and its line breaks.
   */
  addPattern(text: ByteString): void {
    if (NO_PATTERN.test(text)) return;
    addRule(this.#given, { text, negative: text.startsWith("!"), source: "", line: 1 });
  }

  /** The rule that matches a path itself, whatever is said of its directories. */
  decide(path: ByteString, directory: boolean): IgnoreMatch | undefined {
    return [this.#outer, ...this.#above(path), this.#given].reduce<IgnoreMatch | undefined>(
      (weaker, rules) => rules.find(path, directory).at(-1) ?? weaker,
      undefined,
    );
  }

  /** The rule that decides about a path, also through its directories; `undefined` when none does. */
  match(path: ByteString, directory: boolean): IgnoreMatch | undefined {
    for (let slash = path.indexOf("/"); slash >= 0; slash = path.indexOf("/", slash + 1)) {
      const above = path.slice(0, slash);
      let found = this.#ignoredDirectories.get(above);
      if (found === undefined && !this.#ignoredDirectories.has(above)) {
        found = this.decide(above, true);
        this.#ignoredDirectories.set(above, found);
      }
      if (found !== undefined && !found.negative) return found;
    }
    return this.decide(path, directory);
  }

  /** Whether a path is ignored. */
  isIgnored(path: ByteString, directory: boolean): boolean {
    const found = this.match(path, directory);
    return found !== undefined && !found.negative;
  }
}

import { isAbsolute, relative } from "node:path";
import type { Work } from "./vitest_messages.ts";

const WILDCARDS: Readonly<Record<string, string>> = { "**/": "(?:.*/)?", "**": ".*", "*": "[^/]*" };
/** Brackets and braces are plain text, since the paths of routes have them. */
const SPECIAL = /\*\*\/?|[*\\^$.+?()[\]{}|]/g;

function withSlashes(path: string): string {
  return path.replaceAll("\\", "/");
}

/** The names of a run's test files, and which of them always get a new process. */
export class TestFiles {
  readonly #root: string;
  readonly #fresh = new Map<string, RegExp>();

  /** @param root The folder to which names and patterns are relative. */
  constructor(root: string) {
    this.#root = root;
  }

  /** Like a filter of Vitest, a pattern matches any part of a name. It may contain `*` and `**`. */
  addFresh(patterns: readonly string[]): void {
    for (const pattern of patterns) {
      const name = isAbsolute(pattern) ? this.nameOfPath(pattern) : withSlashes(pattern);
      const source = name.replace(/^\.\//, "")
        .replace(SPECIAL, (special) => WILDCARDS[special] ?? `\\${special}`);
      this.#fresh.set(pattern, new RegExp(source));
    }
  }

  /** Returns the patterns that ask for a new process for a task. */
  matchFresh(work: Work): string[] {
    const name = this.nameOf(work);
    return [...this.#fresh].filter(([, matcher]) => matcher.test(name)).map(([pattern]) => pattern);
  }

  /** Returns the name of a task's file. Without isolation, a task may have several. */
  nameOf({ files }: Work): string {
    const paths = Array.isArray(files) ? files.map((file) => file.filepath ?? file) : [];
    return paths.map((path) => this.nameOfPath(path)).join(", ") || "A test file";
  }

  nameOfPath(path: string): string {
    return withSlashes(relative(this.#root, path));
  }
}

/**
 * The patterns of one ignore or attributes file (gitignore, "Pattern format"), filed by the last
 * byte of the paths that they can match, so that a look-up tries few of them.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { ByteString } from "../_bytes.ts";
import { compileGlob, type Glob } from "../text/glob.ts";
import { directoriesAbove } from "../_files.ts";

/** The key of the patterns that end in a wildcard. */
const ANY_ENDING = -1;
const LOWER_CASE_BIT = 0x20;
const NONE: readonly never[] = [];

interface Filed<Value> {
  readonly position: number;
  readonly value: Value;
  /** A glob for the whole path below the file's folder. */
  readonly source: ByteString;
  glob?: Glob;
}

function endingOf(text: ByteString): number {
  return text.charCodeAt(text.length - 1) | LOWER_CASE_BIT;
}

/** A map from patterns to values, which is queried by path. */
export class PatternIndex<Value> {
  readonly #forFiles = new Map<number, Filed<Value>[]>();
  readonly #forFolders = new Map<number, Filed<Value>[]>();
  readonly #folder: ByteString;
  readonly #fold: boolean;
  #size = 0;

  /** Patterns start at `folder`, which is empty or ends in a slash. `fold` ignores case. */
  constructor(folder: ByteString, fold: boolean) {
    this.#folder = folder;
    this.#fold = fold;
  }

  add(pattern: ByteString, value: Value): void {
    const body = pattern.replace(/\/$/, "");
    const source = body.includes("/") ? body.replace(/^\//, "") : `**/${body}`;
    const filed = { position: this.#size++, value, source };

    const key = /[*?\]]$/.test(body) ? ANY_ENDING : endingOf(body);
    getOrInsert(this.#forFolders, key, () => []).push(filed);
    if (body === pattern) getOrInsert(this.#forFiles, key, () => []).push(filed);
  }

  /** The values for a path below the folder, in the order in which they were added. */
  find(path: ByteString, isFolder: boolean): readonly Value[] {
    if (this.#size === 0) return NONE;
    const byEnding = isFolder ? this.#forFolders : this.#forFiles;
    const relative = path.slice(this.#folder.length);

    const hits: Filed<Value>[] = [];
    for (const key of [endingOf(path), ANY_ENDING]) {
      for (const filed of byEnding.get(key) ?? NONE) {
        filed.glob ??= compileGlob(filed.source, { pathname: true, fold: this.#fold });
        if (filed.glob(relative)) hits.push(filed);
      }
    }

    if (hits.length === 0) return NONE;
    return hits.sort((a, b) => a.position - b.position).map(({ value }) => value);
  }
}

/**
 * Makes the function that lists what `load` gives for each folder above a path, from the top down.
 * A folder is empty or ends in a slash, and is loaded once.
 */
export function inherited<Item>(
  load: (folder: ByteString) => Item | undefined,
): (path: ByteString) => readonly Item[] {
  const lists = new Map<ByteString, readonly Item[]>();
  const extend = (outer: readonly Item[], folder: ByteString) =>
    getOrInsert(lists, folder, () => {
      const item = load(folder);
      return item === undefined ? outer : [...outer, item];
    });

  return (path) =>
    lists.get(path.slice(0, path.lastIndexOf("/") + 1)) ??
      ["", ...directoriesAbove(path).map((above) => `${above}/`)].reduce(extend, NONE);
}

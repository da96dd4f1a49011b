/** Finds the files of a source: those that its pattern matches, and their rotated predecessors. */
import * as fs from "node:fs";
import { basename, dirname, globToRegExp, join, parse, resolve } from "@std/path";
import { type FileStatus, isAbsent, statusOf } from "./_content.ts";

/** The part of a source's settings that says which files it has. */
export interface FileSelection {
  /** An absolute path, which may hold `*`, `?`, `[…]`, `{…,…}` and `**`. */
  readonly pattern: string;
  /** Patterns for whole paths, or for names if they have no slash. */
  readonly exclude: readonly string[];
  /** Where rotated files are moved (logrotate's `olddir`), absolute or relative to each file. */
  readonly rotatedFolder: string | undefined;
}

/** A file on disk. */
export interface FoundFile {
  readonly place: string;
  /** The path under which its lines were written. */
  readonly path: string;
  /** Equal for all generations of one log. */
  readonly family: string;
  readonly isRotated: boolean;
  readonly isCompressed: boolean;
  /** Whether the pattern itself matches it. */
  readonly isRequested: boolean;
  readonly status: FileStatus;
}

/** Hears of a path that cannot be read. */
export type Complain = (path: string, reason: unknown) => void;

const DATE = String.raw`\d{4}[-_.]?\d\d[-_.]?\d\d(?:[-_.T]?\d[-_.:\d]*)?`;
/** `app.log.1`, `app.log-20250109`, `app.log.2025-01-09.3` and `app.log.old`. */
const SUFFIX = new RegExp(String.raw`(?<=.)(?:[-_.]${DATE}|\.\d+|\.old)$`);
/** `app-2025-01-09.log`. */
const INFIX = new RegExp(String.raw`(?<=.)[-_.]${DATE}(?=\.[a-z]+$)`, "i");
const COMPRESSED = /\.(?:gz|bz2|xz|zst|lz4|zip|Z)$/;
const MAX_DEPTH = 16;

export function isPattern(path: string): boolean {
  return /[*?[{]/.test(path);
}

/** The name that a file had before it was rotated. */
export function originalName(name: string): string {
  const plain = name.replace(COMPRESSED, "");
  return plain.replace(SUFFIX.test(plain) ? SUFFIX : INFIX, "");
}

function compile(pattern: string): RegExp {
  return globToRegExp(pattern, { extended: false, globstar: true });
}

/** Returns the entries of a folder; none if it is missing or unreadable. */
export function entriesOf(folder: string, complain: Complain): fs.Dirent[] {
  try {
    return fs.readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    if (!isAbsent(error)) complain(folder, error);
    return [];
  }
}

/** The files of one source. */
export class Listing {
  readonly #selection: FileSelection;
  readonly #whole: RegExp;
  readonly #name: RegExp;
  readonly #excluded: RegExp[];

  constructor(selection: FileSelection) {
    this.#selection = selection;
    this.#whole = compile(selection.pattern);
    this.#name = compile(basename(selection.pattern));
    this.#excluded = selection.exclude.map((it) => compile(/[\\/]/.test(it) ? it : `**/${it}`));
  }

  /** Tells whether lines that were written to a path belong to this source. */
  covers(path: string): boolean {
    return (path === this.#selection.pattern || this.#whole.test(path)) && !this.#isExcluded(path);
  }

  /** @param visited Receives the folders in which a change calls for a new listing. */
  list(visited: Set<string>, complain: Complain): FoundFile[] {
    const found: FoundFile[] = [], { rotatedFolder } = this.#selection;
    for (const folder of this.#folders(visited, complain)) {
      const namesIn = (at: string) => {
        visited.add(at);
        return entriesOf(at, complain).filter((it) => !it.isDirectory()).map((it) => it.name);
      };
      const names = new Set(namesIn(folder));
      const add = (at: string, name: string) => {
        const place = join(at, name), original = originalName(name);
        const family = join(folder, original);
        const isRequested = at === folder && this.#matches(name);
        const isSibling = family !== place && this.#matches(original);
        if ((!isRequested && !isSibling) || this.#isExcluded(place)) return;
        const isPredecessor = isSibling && (!isRequested || names.has(original));
        if (isPredecessor && this.#isExcluded(family)) return;
        const isCompressed = COMPRESSED.test(name);
        if (isCompressed && !name.endsWith(".gz")) {
          return complain(place, "only gzip is supported as compression");
        }
        try {
          const status = statusOf(place), path = isPredecessor ? family : place;
          const isRotated = isPredecessor || isCompressed;
          if (!status?.isFile) return;
          found.push({ place, path, family, isRotated, isCompressed, isRequested, status });
        } catch (error) {
          complain(place, error);
        }
      };
      for (const name of names) add(folder, name);
      if (rotatedFolder === undefined) continue;
      const old = resolve(folder, rotatedFolder);
      for (const name of namesIn(old)) add(old, name);
    }
    return found;
  }

  #matches(name: string): boolean {
    return name === basename(this.#selection.pattern) || this.#name.test(name);
  }

  #isExcluded(path: string): boolean {
    return this.#excluded.some((pattern) => pattern.test(path));
  }

  #folders(visited: Set<string>, complain: Complain): Set<string> {
    const { pattern } = this.#selection, { root } = parse(pattern);
    const parts = (basename(pattern) === "**" ? pattern : dirname(pattern)).slice(root.length);
    const children = (folder: string, accept: (entry: fs.Dirent) => boolean) => {
      visited.add(folder);
      return entriesOf(folder, complain).filter(accept).map(({ name }) => join(folder, name));
    };
    let folders = [root];
    for (const part of parts.split(/[\\/]/)) {
      if (part === "**") {
        // Links are not followed here: they can form circles.
        for (let depth = 0, level = folders; depth < MAX_DEPTH && level.length > 0; depth++) {
          level = level.flatMap((folder) => children(folder, (it) => it.isDirectory()));
          folders = folders.concat(level);
        }
      } else if (isPattern(part)) {
        const glob = compile(part);
        const accept = (it: fs.Dirent) => !it.isFile() && (it.name === part || glob.test(it.name));
        folders = folders.flatMap((folder) => children(folder, accept));
      } else folders = folders.map((folder) => join(folder, part));
    }
    return new Set(folders);
  }
}

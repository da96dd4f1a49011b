/** The folder from which a Dockerfile copies files. */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, posix } from "node:path";
import { decodeText } from "../../_internal/decode_text.ts";
import { matchesWildcards, parseIgnore } from "../container/images/internal.ts";

/** Each file becomes a mount, and a server's image has few. */
const MAX_ENTRIES = 2_000;

/** A file or a folder of a context. Paths in a context begin with a slash. */
export interface Source {
  readonly path: string;
  readonly isFolder: boolean;
}

export class BuildContext {
  readonly #folder: string;
  readonly #isIgnored: (path: string) => boolean | "all";
  #entries = 0;

  /** @param ignoreFiles The first of these that exists names the files to leave out. */
  constructor(folder: string, ignoreFiles: readonly string[]) {
    const ignoreFile = ignoreFiles.find((path) => existsSync(path));
    this.#folder = folder;
    const rules = ignoreFile === undefined ? "" : decodeText(readFileSync(ignoreFile), ignoreFile);
    this.#isIgnored = parseIgnore(rules);
  }

  /** Returns the path of a source on this machine. */
  pathOf({ path }: Source): string {
    return join(this.#folder, path);
  }

  /**
   * Returns what a pattern of `COPY` matches. As in Docker, `..` does not lead out of the context.
   */
  match(pattern: string): Source[] {
    let sources: Source[] = [{ path: "/", isFolder: true }];
    for (const part of posix.resolve("/", pattern).split("/").filter(Boolean)) {
      sources = sources.filter(({ isFolder }) => isFolder)
        .flatMap((folder) => this.#list(folder, (name) => matchesWildcards(part, name)));
    }
    return sources;
  }

  /** Returns the files in a folder and below it. */
  filesBelow(folder: Source): Source[] {
    const found = [folder];
    for (const source of found) if (source.isFolder) found.push(...this.#list(source, () => true));
    return found.filter(({ isFolder }) => !isFolder);
  }

  #list(folder: Source, isWanted: (name: string) => boolean): Source[] {
    const names = readdirSync(this.pathOf(folder)).filter(isWanted).sort();
    return names.flatMap((name) => {
      const path = posix.join(folder.path, name);
      const info = statSync(join(this.#folder, path), { throwIfNoEntry: false });
      const isIgnored = this.#isIgnored(path.slice(1));
      // An exception may bring back a part of an ignored folder.
      const isKept = info?.isDirectory() ? isIgnored !== "all" : info?.isFile() && !isIgnored;
      if (!isKept) return [];

      if (++this.#entries > MAX_ENTRIES) {
        throw new Error(`it copies more than ${MAX_ENTRIES} files`);
      }
      return [{ path, isFolder: info!.isDirectory() }];
    });
  }
}

/** A second thread for the `lstat` calls of a large worktree, as with Git's `core.preloadIndex`. */
import { nativePath } from "../_files.ts";
import type { IndexEntry } from "../index_file.ts";
import type { Repository } from "../repository.ts";

export interface StatRequest {
  root: string;
  /** Joined by NUL. */
  paths: string;
  expected: Int32Array;
  /** Shared: gets a 1 for each regular file whose stat data are as expected. */
  matches: Uint8Array;
}

/** With fewer, the main thread is done before another has started. */
const MIN_ENTRIES = 20_000;
const FIELDS = 7;

/** Nobody waits for it: a file that it has not reached is left to the main thread. */
export class StatThread {
  readonly #matches: Uint8Array;
  readonly #worker = new Worker(new URL("./_stat_worker.ts", import.meta.url), { type: "module" });

  /** Starts one if that is worthwhile and possible. */
  static start(repository: Repository, entries: readonly IndexEntry[]): StatThread | undefined {
    const { config, paths: { workTree } } = repository;
    if (entries.length < MIN_ENTRIES || workTree === undefined) return undefined;
    if (!config.bool("core.preloadindex", true)) return undefined;
    try {
      return new StatThread(nativePath(workTree), entries);
    } catch {
      return undefined;
    }
  }

  constructor(root: string, entries: readonly IndexEntry[]) {
    const expected = new Int32Array(entries.length * FIELDS);
    let at = 0;
    for (const { mode, stat } of entries) {
      expected[at++] = mode;
      expected[at++] = stat.size;
      expected[at++] = stat.ino;
      expected[at++] = stat.uid;
      expected[at++] = stat.gid;
      expected[at++] = stat.mtime;
      expected[at++] = stat.ctime;
    }

    const matches = this.#matches = new Uint8Array(new SharedArrayBuffer(entries.length));
    const paths = entries.map(({ path }) => path).join("\0");
    this.#worker.onerror = (event) => event.preventDefault();
    this.#worker.postMessage({ root, paths, expected, matches } satisfies StatRequest);
  }

  /** Tells whether the file of the entry at this position is known to have that entry's stat data. */
  hasMatched(position: number): boolean {
    return Atomics.load(this.#matches, position) === 1;
  }

  [Symbol.dispose](): void {
    this.#worker.terminate();
  }
}

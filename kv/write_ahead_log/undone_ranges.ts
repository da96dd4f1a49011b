/**
 * The sequence numbers of undone writes. Callers may have seen them, so they are never given out
 * again, and readers of changes must not take their absence for a trimmed log.
 *
 * The log records such a range as two marks in descending order, which nothing else produces: first
 * that of its last number, then that of the number before it. A full disk has no room for them, so
 * the name of an empty file, `UNDONE-after-through`, also holds the newest range.
 */
import { throwIfDenial } from "../../_internal/permissions.ts";
import type { DatabaseFiles } from "../engine/files.ts";
import type { LogWriter } from "./log.ts";

const FILE = /^UNDONE-(?<after>\d+)-(?<through>\d+)$/;

/** The numbers after `after`, up to and including `through`. */
export interface UndoneRange {
  readonly after: number;
  readonly through: number;
}

/** The ranges that the log's file does not have yet. */
export class UndoneRanges {
  /** Oldest first. There are several only if an ingest came between two failures. */
  pending: UndoneRange[] = [];
  /** Whether the next batch must be preceded by `writeTo()`. */
  isDue = false;
  readonly #files: DatabaseFiles;
  #path: string | undefined;

  constructor(files: DatabaseFiles) {
    this.#files = files;
  }

  /** Takes over the files among `names`, and returns the last sequence number that is used up. */
  recover(names: readonly string[], sequence: number): number {
    const found = names.flatMap((name) => {
      const { after, through } = FILE.exec(name)?.groups ?? {};
      return after === undefined ? [] : [{ after: Number(after), through: Number(through) }];
    }).sort((a, b) => a.through - b.through);

    // The log records a range before any later batch.
    const newest = found.at(-1);
    if (newest !== undefined && newest.through >= sequence) {
      found.pop();
      this.pending = [newest];
      this.isDue = true;
      this.#path = this.#pathOf(newest);
    }
    for (const range of found) this.#files.remove(this.#pathOf(range));
    return Math.max(sequence, newest?.through ?? 0);
  }

  /** Notes that the log was cut back to the batch that ends at `after`. */
  add(after: number, through: number): void {
    if (through > after) {
      const continues = (this.pending.at(-1)?.through ?? -1) >= after;
      const range = { after: continues ? this.pending.pop()!.after : after, through };
      this.pending.push(range);
      this.#name(range);
    }
    this.isDue = this.pending.length > 0;
  }

  writeTo(log: LogWriter): void {
    for (const { after, through } of this.pending) {
      log.mark(through);
      log.mark(after);
    }
    this.isDue = false;
  }

  /** Notes that the log's file has all that was written to the log. */
  settle(): void {
    if (!this.isDue && this.pending.length > 0) this.pending = [];
  }

  #pathOf({ after, through }: UndoneRange): string {
    return `${this.#files.path}/UNDONE-${after}-${through}`;
  }

  #name(range: UndoneRange): void {
    const { fs } = this.#files;
    const path = this.#pathOf(range);
    try {
      this.#files.assertPresent();
      if (this.#path === undefined) fs.create(path).close();
      else fs.rename(this.#path, path);
      this.#path = path;
      fs.syncDirectory(this.#files.path);
    } catch (error) {
      // Without room for a name, the range reaches the disk with the next write or at the close.
      throwIfDenial(error);
    }
  }
}

/**
 * The rows that must still exist. It finds them by their text in the files of a machine, and so needs no server. A row
 * is excused only if it was in data that the user has purged, or has deleted and whose printed date has passed.
 */
import { assertEquals } from "@std/assert";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, sep } from "node:path";
import { systemClock } from "../../_internal/time.ts";
import type { TestMachine } from "./_test_machine.ts";

const ROW = /kept<(?<number>\d+)>/g;
const PRINTED_DATE = / back until (?<date>[\d-]+ [\d:]+)\./;
/** The manual's promise, which counts where a command prints no date. */
const WEEK_MS = 7 * 86_400_000;

/** Returns the text that stands for a row in a server. */
export function textOfRow(row: number): string {
  return `kept<${row}>`;
}

/** Returns the rows that some text has. */
export function rowsIn(text: string): number[] {
  return [...text.matchAll(ROW)].map(({ groups }) => Number(groups!["number"]));
}

export class Ledger {
  readonly #machine: TestMachine;
  readonly #bin: string;
  readonly #owed = new Set<number>();
  /** For each entry of the bin, the time from which it may go. */
  readonly #deadlinesMs = new Map<string, number>();
  readonly #files = new Map<string, { version: string; rows: number[] }>();

  constructor(machine: TestMachine) {
    this.#machine = machine;
    this.#bin = join(machine.store, ".bin");
  }

  add(row: number): void {
    this.#owed.add(row);
  }

  isOwed(row: number): boolean {
    return this.#owed.has(row);
  }

  /** Returns the names of the entries in the bin that have data. */
  entries(): string[] {
    return (existsSync(this.#bin) ? readdirSync(this.#bin) : [])
      .filter((name) => existsSync(join(this.#bin, name, "data")));
  }

  /**
   * Notes what a command has put into the bin. Data that nobody has asked to delete gets no deadline.
   *
   * @param before The entries from before it.
   */
  noteEntries(before: readonly string[], isDeletion: boolean, printed: string): void {
    const date = PRINTED_DATE.exec(printed)?.groups?.["date"];
    // The command has run a moment ago.
    const promisedMs = date ? Date.parse(date) : systemClock.now() + WEEK_MS - 60_000;
    for (const name of this.entries().filter((name) => !before.includes(name))) {
      this.#deadlinesMs.set(name, isDeletion ? promisedMs : Infinity);
    }
  }

  /** Excuses the rows in the entries whose time is up. */
  noteTime(): void {
    for (const name of this.entries()) {
      if (systemClock.now() < (this.#deadlinesMs.get(name) ?? Infinity)) continue;
      for (const row of this.rowsBelow(join(this.#bin, name))) this.#owed.delete(row);
    }
  }

  /** Runs a command that purges, and excuses the rows of which it leaves fewer copies. */
  async purging(run: () => Promise<unknown>): Promise<void> {
    const before = this.#scan(this.#machine.path);
    await run();
    const after = this.#scan(this.#machine.path);
    for (const [path, rows] of before) {
      for (const row of rows.filter((row) => !after.get(path)?.includes(row))) {
        this.#owed.delete(row);
      }
    }
  }

  /** Returns the rows in the files below a folder. */
  rowsBelow(folder: string): Set<number> {
    return new Set([...this.#scan(folder).values()].flat());
  }

  /** Whether the data of a name in `volume ls` may have one of some rows. */
  mayHave(name: string, rows: readonly number[]): boolean {
    const files = [...this.#scan(this.#machine.store)].filter(([path]) =>
      path.includes(sep + name + sep)
    );
    return files.length === 0 || files.some(([, found]) => found.some((row) => rows.includes(row)));
  }

  /** Asserts that each row is in some file. */
  check(): void {
    const findMissing = (owed: Iterable<number>): number[] => {
      const stored = this.rowsBelow(this.#machine.path);
      return [...owed].filter((row) => !stored.has(row));
    };
    // A server may move a row from one file to another during the first look.
    const missing = findMissing(this.#owed);
    if (missing.length > 0) assertEquals(findMissing(missing), [], "these rows are in no file");
  }

  #scan(folder: string, found = new Map<string, number[]>()): Map<string, number[]> {
    try {
      for (const entry of readdirSync(folder, { withFileTypes: true })) {
        const path = join(folder, entry.name);
        if (entry.isDirectory()) this.#scan(path, found);
        else if (entry.isFile() && !/\.(?:json|yaml|lock)$/.test(path)) {
          found.set(path, this.#rowsOfFile(path));
        }
      }
    } catch (error) {
      if ((error as { code?: string }).code !== "ENOENT") throw error;
    }
    return found;
  }

  #rowsOfFile(path: string): number[] {
    const { ino, size, mtimeMs } = statSync(path);
    const version = `${ino} ${size} ${mtimeMs}`;
    if (this.#files.get(path)?.version !== version) {
      this.#files.set(path, { version, rows: rowsIn(readFileSync(path, "latin1")) });
    }
    return this.#files.get(path)!.rows;
  }
}

import type { ResultField } from "../executor/query.ts";
import { BATCH_ROWS, type QueryRun } from "../executor/query_run.ts";
import type { Row } from "../executor/runtime.ts";
import { RowStore, Workspace } from "../executor/workspace.ts";
import { rowBytes } from "../storage/sizes.ts";
import type { Backend } from "./backend.ts";
import type { Task } from "./wait.ts";

/** A cursor computes its rows on demand, and keeps them if it may go back. They are numbered from 1. */
export class OpenCursor {
  position = 0;
  #store: RowStore;
  /** The number of rows before those in the store. */
  #forgotten = 0;

  constructor(
    readonly backend: Backend,
    readonly fields: ResultField[],
    readonly run: QueryRun,
    readonly hold: boolean,
    readonly scroll: boolean,
  ) {
    this.#store = new RowStore(new Workspace(backend));
  }

  get #known(): number {
    return this.#forgotten + this.#store.length;
  }

  /** Returns the number of rows computed so far, which is less than `count` only at the end. */
  *readUpTo(count: number): Task<number> {
    while (this.#known < count && !this.run.isDone) {
      const rows = yield* this.run.fetch(Math.min(BATCH_ROWS, count - this.#known));
      for (const row of rows) this.#store.push(row);
    }
    return this.#known;
  }

  rows(first: number, length: number): Row[] {
    let bytes = 0;
    return Array.from({ length }, (_, i) => {
      const row = this.#store.at(first + i - 1 - this.#forgotten)!;
      this.backend.checkMemory(bytes += rowBytes(row));
      return row;
    });
  }

  moveTo(position: number): void {
    this.position = position;
    if (this.scroll || position === 0 || position !== this.#known) return;
    const [current] = this.rows(position, 1);
    this.#store = new RowStore(this.#store.workspace.clear());
    this.#store.push(current!);
    this.#forgotten = position - 1;
  }

  close(): void {
    this.run.close();
    this.#store.workspace.clear();
  }
}

/** The cursors of a session by name. Removing one closes it. */
export class Cursors extends Map<string, OpenCursor> {
  #unnamed = 0;

  newName(): string {
    return `<unnamed portal ${++this.#unnamed}>`;
  }

  override delete(name: string): boolean {
    this.get(name)?.close();
    return super.delete(name);
  }

  override clear(): void {
    for (const name of this.keys()) this.delete(name);
  }
}

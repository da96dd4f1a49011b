import type { Task } from "../state/wait.ts";
import { nextRow, type Row, type RowStream } from "../plan/rows.ts";
import { RowStore, type Workspace } from "./workspace.ts";

/** Keeps the rows of a stream, which is read only as far as somebody asks. */
export class Spool extends RowStore {
  source: RowStream | undefined;

  reading(source: RowStream): this {
    this.source = source;
    return this;
  }

  *fetch(index: number): Task<Row | undefined> {
    while (this.source && this.length <= index) {
      const row = yield* nextRow(this.source);
      if (row) this.push(row);
      else this.source = undefined;
    }
    return this.at(index);
  }
}

/** Reads a stream to its end before it passes on the first row. */
export function* drained(workspace: Workspace, source: RowStream): RowStream {
  const spool = new Spool(workspace).reading(source);
  yield* spool.fetch(Infinity);
  for (let i = 0; i < spool.length; i++) yield spool.at(i)!;
}

// The counters of a running COPY FROM, which `pg_stat_progress_copy` shows.
import { sessionOf } from "../../state/running_session.ts";
import type { Task } from "../../state/wait.ts";
import type { CommandContext } from "../context.ts";
import type { Chunks } from "./data.ts";

const running = new WeakMap<object, CopyProgress>();

export class CopyProgress {
  readBytes = 0;
  insertedRows = 0;
  /** The rows that WHERE has left out. */
  excludedRows = 0;
  /** The rows that ON_ERROR has left out. */
  skippedRows = 0;

  /** `fileBytes` is the size of the file, unless the client sends the data. */
  constructor(readonly table: number, readonly fileBytes: number | undefined) {}

  static of(session: object): CopyProgress | undefined {
    return running.get(session);
  }

  /** Makes these the session's counters while `task` runs. A trigger may start another COPY. */
  *during<T>(backend: CommandContext, task: Task<T>): Task<T> {
    const session = sessionOf(backend);
    const outer = running.get(session);
    running.set(session, this);
    try {
      return yield* task;
    } finally {
      if (outer) running.set(session, outer);
      else running.delete(session);
    }
  }

  *countBytes(chunks: Chunks): Chunks {
    for (const chunk of chunks) {
      this.readBytes += chunk?.length ?? 0;
      yield chunk;
    }
  }
}

/**
 * The other side of {@linkcode SqliteWorkerDriver}: a SQLite database in a thread of its own.
 *
 * Requests come as `{ id, op, … }` and are answered, in their order, by `{ id, result }` or
 * `{ id, error }`.
 */
import { messageOf } from "../../_internal/message_of.ts";
import type { DriverValue } from "../dialect.ts";
import type { DriverConnection, DriverResult } from "../driver.ts";
import { DatabaseError, type DatabaseErrorCode, type DatabaseErrorDetails } from "../errors.ts";
import { SqliteDriver, type SqliteOptions } from "./sqlite_driver.ts";

/** A request to the worker. */
export type WorkerRequest =
  | { op: "open"; path: string; options: SqliteOptions }
  | { op: "execute"; text: string; parameters: readonly DriverValue[]; wide: boolean }
  | { op: "script"; text: string }
  | {
    op: "stream";
    text: string;
    parameters: readonly DriverValue[];
    wide: boolean;
    batchRows: number;
  }
  | { op: "next"; stream: number }
  | { op: "return"; stream: number }
  | { op: "backup"; path: string }
  | { op: "release" }
  | { op: "close" };

/** A response from the worker. */
export interface WorkerAnswer {
  /** Which request it answers. */
  readonly id: number;
  /** What came of it. */
  readonly result?: DriverResult | number | null;
  /** Why it failed. */
  readonly error?: {
    readonly code: DatabaseErrorCode;
    readonly message: string;
    readonly details: DatabaseErrorDetails;
  };
}

interface Scope {
  onmessage: ((event: MessageEvent<{ id: number } & WorkerRequest>) => void) | null;
  postMessage(answer: WorkerAnswer): void;
}

let connection: DriverConnection | undefined;
let driver: SqliteDriver | undefined;
const streams = new Map<number, AsyncIterableIterator<DriverResult>>();

/** The batches of a statement, each with the names of its columns. */
async function* batchesOf(
  request: Extract<WorkerRequest, { op: "stream" }>,
): AsyncIterableIterator<DriverResult> {
  let columns: readonly string[] = [];
  const options = { ...request, onColumns: (names: readonly string[]) => columns = names };
  for await (const rows of connection!.stream(request, options)) {
    yield { columns, rows, changes: 0 };
  }
}

async function answer(id: number, request: WorkerRequest): Promise<WorkerAnswer> {
  switch (request.op) {
    case "open":
      driver = new SqliteDriver(request.path, request.options);
      connection = await driver.acquire();
      return { id, result: null };
    case "execute":
      return { id, result: await connection!.execute(request, request) };
    case "script":
      await connection!.script(request.text);
      return { id, result: null };
    case "stream":
      streams.set(id, batchesOf(request));
      return { id, result: id };
    case "next": {
      const next = await streams.get(request.stream)?.next();
      if (next !== undefined && !next.done) return { id, result: next.value };
      streams.delete(request.stream);
      return { id, result: null };
    }
    case "return":
      await streams.get(request.stream)?.return?.();
      streams.delete(request.stream);
      return { id, result: null };
    case "backup":
    case "release":
      connection!.release();
      try {
        if (request.op === "backup") await driver!.backup(request.path);
      } finally {
        connection = await driver!.acquire();
      }
      return { id, result: null };
    case "close":
      connection?.release();
      await driver?.close();
      return { id, result: null };
  }
}

function failure(id: number, error: unknown): WorkerAnswer {
  const message = messageOf(error);
  const code = error instanceof DatabaseError ? error.code : "other";
  const { table, column, constraint, sqlState, query } = error instanceof DatabaseError
    ? error
    : {} as Partial<DatabaseError>;
  return { id, error: { code, message, details: { table, column, constraint, sqlState, query } } };
}

// Imported by the driver's module for its types only: it works in a worker alone.
const scope = globalThis as unknown as Scope;
let last: Promise<void> = Promise.resolve();
scope.onmessage = ({ data }) => {
  const { id, ...request } = data;
  last = last.then(async () => {
    try {
      scope.postMessage(await answer(id, request as WorkerRequest));
    } catch (error) {
      scope.postMessage(failure(id, error));
    }
  });
};

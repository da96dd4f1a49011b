// Records what a transaction changes, while its database has a slot.
import { Buffer } from "node:buffer";
import { tableEntry } from "../analyzer/columns.ts";
import { rootScope, rowCondition } from "../analyzer/stored.ts";
import type { Table } from "../catalog/objects.ts";
import { isPublishable } from "../catalog/publications.ts";
import { compiledOnce, idOf } from "../executor/basis.ts";
import { rowFunction } from "../executor/compiler.ts";
import { convertRow } from "../executor/partitions.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import {
  type Change,
  ChangeRecorder,
  type LogicalMessage,
  type Verdict,
} from "../state/change_log.ts";
import { neutralContext } from "../state/neutral_context.ts";
import { heldBytes, rowBytes } from "../storage/sizes.ts";
import type { ReplicationContext } from "./context.ts";
import { describeRelation, type RowFilter } from "./relation.ts";

/** A filter that fails must stop the subscriber, as in PostgreSQL, and not the writer. */
function compileFilter(
  backend: ReplicationContext,
  source: Table,
  { table, where }: RowFilter,
): (row: Row) => Verdict {
  const scope = rootScope(backend);
  const { slots } = tableEntry(scope, table);
  const evaluate = rowFunction(scope, slots, [rowCondition(scope, where, table, slots)]);
  return (row) => {
    try {
      return evaluate(convertRow(backend, row, source, table))[0] === true;
    } catch (error) {
      if (!(error instanceof SqlError) || error.code.startsWith("57")) throw error;
      return [error.code, error.message];
    }
  };
}

/** Turns the changes of one table into records. */
class TableCapture {
  readonly description: string;
  readonly #key: readonly number[] | undefined;
  readonly #filters: ((row: Row) => Verdict)[];

  constructor(readonly backend: ReplicationContext, readonly table: Table) {
    const { relation, filters } = describeRelation(backend, table);
    this.description = JSON.stringify(relation);
    this.#key = relation.key;
    this.#filters = filters.map((filter) => compileFilter(backend, table, filter));
  }

  change(relation: number, old: Row | undefined, row: Row | undefined): Change {
    const kind = !old ? "insert" : row ? "update" : "delete";
    const identity = old ? this.#identity(old, row) : null;
    const values = row ?? null;
    return [kind, relation, identity, values, this.#verdicts(identity), this.#verdicts(values)];
  }

  #verdicts(row: Row | null): Verdict[] | null {
    return row && this.#filters.length > 0 ? this.#filters.map((filter) => filter(row)) : null;
  }

  /** The part of the old row by which a subscriber finds it, unless the new row has the same. */
  #identity(old: Row, row: Row | undefined): Row | null {
    const key = this.#key;
    if (this.table.replicaIdentity === "full") return old;
    if (!key || (row && key.every((i) => this.#isSame(i, old, row)))) return null;
    return this.table.columns.map((_, i) => key.includes(i) ? old[i]! : null);
  }

  /** Equal values that are written differently, such as 1.0 and 1.00, are not the same. */
  #isSame(column: number, old: Row, row: Row): boolean {
    const [before, after] = [old[column]!, row[column]!];
    if (before === after || typeof before !== "object") return before === after;
    if (before === null || after === null) return false;
    const type = this.backend.catalog.type(this.table.columns[column]!.type);
    const context = neutralContext(this.backend);
    return type.format(before, context) === type.format(after, context);
  }
}

/** Temporary, unlogged and foreign tables have none. */
function captureOf(backend: ReplicationContext, table: Table): TableCapture | undefined {
  return compiledOnce(
    backend,
    `capture ${idOf(table)}`,
    (shared) => isPublishable(shared.catalog, table) ? new TableCapture(shared, table) : undefined,
  );
}

function recorderOf({ transaction, database }: ReplicationContext): ChangeRecorder {
  return transaction.recorder ??= new ChangeRecorder(database.next, transaction.id);
}

function record(backend: ReplicationContext, change: Change): number {
  const sizeBytes = rowBytes(change);
  backend.memory.write(heldBytes(change, sizeBytes));
  return recorderOf(backend).add(backend.transaction.writes, change, sizeBytes);
}

/** Without `old` it is an insertion, and without `row` a deletion. */
export function recordRow(
  backend: ReplicationContext,
  table: Table,
  old: Row | undefined,
  row: Row | undefined,
): void {
  const capture = captureOf(backend, table);
  if (!capture) return;
  record(backend, capture.change(recorderOf(backend).relation(capture.description), old, row));
}

export function recordTruncation(
  backend: ReplicationContext,
  tables: Table[],
  cascade: boolean,
  restart: boolean,
): void {
  const relations = tables.flatMap((table) => captureOf(backend, table) ?? [])
    .map(({ description }) => recorderOf(backend).relation(description));
  if (relations.length > 0) record(backend, ["truncate", relations, cascade, restart]);
}

/** `pg_logical_emit_message()`. Returns the LSN of the message. */
export function emitMessage(
  backend: ReplicationContext,
  isTransactional: boolean,
  prefix: string,
  content: string | Uint8Array,
): number {
  const { feed } = backend.database;
  const message: LogicalMessage = ["message", prefix, new Uint8Array(Buffer.from(content))];
  // A slot that is created before the commit has to wait for it.
  if (isTransactional) backend.transaction.isIdShown = true;
  if (!feed.isRecording) return feed.currentLsn;
  if (isTransactional) return record(backend, message);
  return backend.replayLog.once(emitMessage, () => feed.emit(message));
}

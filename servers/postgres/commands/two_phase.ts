// PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED.
import { SqlError, unsupported } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { CommandContext } from "./context.ts";

const MAX_IDENTIFIER_LENGTH = 199;

/** Refuses a transaction that another session might be unable to commit later. */
function checkPreparable({ database, transaction, catalog, channels }: CommandContext): void {
  if (transaction.footprint) throw unsupported("PREPARE TRANSACTION at level SERIALIZABLE");
  const obstacle = transaction.notifications.length > 0 || transaction.channels !== channels
    ? "executed LISTEN, UNLISTEN, or NOTIFY"
    : transaction.touchedObjects().flatMap((oid) =>
      catalog.find(oid) ?? database.committedCatalog().find(oid) ?? []
    )
      .some((object) => catalog.isTemporary(object)) && "operated on temporary objects";
  if (obstacle) throw new SqlError("0A000", `cannot PREPARE a transaction that has ${obstacle}`);
  if (database.disk) throw unsupported("PREPARE TRANSACTION in a database on disk");
}

function checkIdentifier(backend: CommandContext, name: string): void {
  const { preparedTransactions } = backend.database;
  if (name.length > MAX_IDENTIFIER_LENGTH) {
    throw new SqlError("22023", `transaction identifier "${name}" is too long`);
  }
  if (preparedTransactions.has(name)) {
    throw new SqlError("42710", `transaction identifier "${name}" is already in use`);
  }
  if (preparedTransactions.size >= Number(backend.setting("max_prepared_transactions"))) {
    throw new SqlError("53200", "maximum number of prepared transactions reached");
  }
}

/** Ends the session's transaction block, whether it succeeds or not. */
export function* prepareTransaction(backend: CommandContext, name: string): Task {
  yield* backend.beforeCommit();
  const { database, transaction, settings, settings: { state }, uncommittedBytes } = backend;
  try {
    checkPreparable(backend);
    checkIdentifier(backend, name);
    if (uncommittedBytes > 0) backend.memory.checkCommit(uncommittedBytes);
    database.preparedTransactions.set(name, {
      id: transaction.id,
      owner: settings.currentRole,
      preparedMicros: backend.statementMicros,
      writes: transaction.writes.freeze(),
      growthBytes: Math.max(0, uncommittedBytes),
      locks: transaction.handOverLocks(database.next.pid++),
      recorder: transaction.recorder,
    });
  } finally {
    backend.rollback();
  }
  // Settings are kept as by a commit.
  settings.state = state;
  settings.endTransaction();
}

export function finishPrepared(backend: CommandContext, name: string, commit: boolean): void {
  const { preparedTransactions, locks } = backend.database;
  const prepared = preparedTransactions.get(name);
  if (!prepared) {
    throw new SqlError("42704", `prepared transaction with identifier "${name}" does not exist`);
  }
  if (prepared.owner !== backend.settings.currentRole && backend.setting("is_superuser") !== "on") {
    throw new SqlError("42501", "permission denied to finish prepared transaction", {
      hint: "Finish it as the role that prepared it, or as a superuser.",
    });
  }
  // Earlier statements of a pipeline.
  backend.commit();
  preparedTransactions.delete(name);
  if (commit) {
    backend.transaction.writes.restore(prepared.writes);
    backend.transaction.recorder = prepared.recorder;
    backend.database.cluster.aborted.ids.delete(prepared.id);
  } else backend.database.cluster.aborted.add(prepared.id);
  backend.commit();
  locks.release(prepared.locks);
}

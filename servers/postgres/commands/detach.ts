// DETACH PARTITION CONCURRENTLY, which takes two transactions (PostgreSQL 15, ALTER TABLE).
import { findTable } from "../catalog/find_table.ts";
import { childrenOf, referencesInto } from "../catalog/inheritance.ts";
import type { Table } from "../catalog/objects.ts";
import { derivedKeyName } from "../executor/derived_keys.ts";
import { SqlError } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Name, TableLockMode } from "../syntax/ast.ts";
import { findOwnTable, saveObject } from "./catalog_changes.ts";
import { validateForeignKey } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { awaitUsers } from "./lock_levels.ts";
import { refuseInBlock } from "./transactions.ts";
import { forgetDerivedKeys } from "./derived_keys.ts";

/** Runs `remove`, after which no row may refer to the partition. The tables that could are locked in `lock`. */
export function* removingPartition(
  backend: CommandContext,
  parent: Table,
  partition: Table,
  lock: TableLockMode,
  remove: () => void,
): Task {
  const { catalog } = backend;
  const keys = referencesInto(catalog, parent);
  const names = keys.map((key) => derivedKeyName(backend, key, partition));
  remove();
  for (const [i, key] of keys.entries()) {
    backend.transaction.lockTable(catalog.get(key.parent), lock);
    forgetDerivedKeys(backend, key, partition);
    try {
      yield* validateForeignKey(backend, key);
    } catch (error) {
      if (!(error instanceof SqlError) || error.code !== "23503") throw error;
      const name = names[i]!;
      throw new SqlError(
        "23503",
        `removing partition "${partition.name}" violates foreign key constraint "${name}"`,
        { constraint: name },
      );
    }
  }
}

function markDetaching(backend: CommandContext, parent: Table, partition: Table): void {
  backend.transaction.lockTable(parent, "share update exclusive");
  const siblings = childrenOf(backend.catalog, parent);
  if (!partition.bound || !siblings.includes(partition)) {
    throw new SqlError(
      "42P01",
      `relation "${partition.name}" is not a partition of relation "${parent.name}"`,
    );
  }
  if (siblings.some(({ bound }) => bound?.kind === "default")) {
    throw new SqlError(
      "55000",
      "cannot detach partitions concurrently when a default partition exists",
    );
  }
  const pending = siblings.find(({ detaching }) => detaching);
  if (pending) {
    throw new SqlError(
      "55000",
      `partition "${pending.name}" already pending detach in partitioned table "${
        backend.names.print(parent, true)
      }"`,
      {
        hint: "A detach was interrupted. Finish it with ALTER TABLE ... DETACH PARTITION ... " +
          "FINALIZE.",
      },
    );
  }
  backend.complete(removingPartition(
    backend,
    parent,
    partition,
    "share",
    () => saveObject(backend, { ...partition, detaching: true }, "share update exclusive"),
  ));
}

/**
 * Hides the partition from its parent's queries, commits, and waits for the transactions that may still use it. If
 * that is cancelled, it stays hidden until FINALIZE.
 */
export function* startDetaching(backend: CommandContext, parentName: Name, name: Name): Task {
  refuseInBlock(backend, "ALTER TABLE ... DETACH CONCURRENTLY");
  const parent = findOwnTable(backend, parentName, "table");
  markDetaching(backend, parent, findTable(backend, name, "table"));
  yield* backend.endTransactionInRoutine("commit");
  yield* backend.retrying(() => awaitUsers(backend, parent, "all"));
  backend.transaction.releaseLocks(0);
}

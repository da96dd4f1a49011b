// The functions of `amcheck`, `pg_prewarm`, `pg_buffercache` and `pgrowlocks`, by name.
import { isRelation, type Relation } from "../../catalog/objects.ts";
import type { CallSite } from "../../functions/mod.ts";
import { SqlError } from "../../sql_error.ts";
import type { Task } from "../../state/wait.ts";
import { TABLE_LOCKS } from "../../storage/locks.ts";
import { invalidParameter } from "../../types/errors.ts";
import type { Value } from "../../types/mod.ts";
import type { SystemContext } from "../context.ts";
import { cachedPages, prewarm } from "./cached_pages.ts";
import { checkIndex, checkTable } from "./checks.ts";
import { lockedRows } from "./row_locks.ts";

function* lockedRelation(backend: SystemContext, oid: Value): Task<Relation> {
  if (oid === null) throw invalidParameter("relation cannot be null");
  const parent = backend.catalog.find(oid as number)?.parent;
  yield* backend.transaction.acquire(-(parent || oid as number), TABLE_LOCKS["access share"]);

  const relation = backend.catalog.find(oid as number);
  if (relation && isRelation(relation)) return relation;
  throw new SqlError("XX000", `could not open relation with OID ${oid}`);
}

export function* call(
  name: string,
  { context, result }: CallSite,
  [oid, ...options]: Value[],
): Task<Value | Value[]> {
  const backend = context as SystemContext;
  if (name === "pg_buffercache_pages") return cachedPages(backend, result.fields!);
  if (name === "pgrowlocks") {
    const table = yield* lockedRelation(
      backend,
      backend.objectNames.parse("regclass", oid as string),
    );
    return yield* lockedRows(backend, table, result.fields!);
  }

  const relation = yield* lockedRelation(backend, oid!);
  if (name === "pg_prewarm") return yield* prewarm(backend, relation, options);
  if (name === "verify_heapam") return yield* checkTable(backend, relation, result.fields!);

  const [hasAllRows, ...others] = options;
  const isUnique = name === "bt_index_check" ? others[0] : others[1];
  yield* checkIndex(backend, relation, { hasAllRows: !!hasAllRows, isUnique: !!isUnique });
  return "";
}

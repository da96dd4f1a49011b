// The tables of publications, and the statements that they forbid (PostgreSQL 15, sections 31.1 to 31.4).
import { SqlError } from "../sql_error.ts";
import type { Catalog } from "./catalog.ts";
import { persistenceOf } from "./dependencies.ts";
import { columnMap, parentsOf } from "./inheritance.ts";
import {
  type CatalogObject,
  FIRST_USER_OID,
  type Index,
  liveColumns,
  type Publication,
  type PublicationMember,
  type Table,
} from "./objects.ts";
import { keyColumn } from "./index_columns.ts";

export function isPublishable(catalog: Catalog, object: CatalogObject): boolean {
  return object.kind === "table" && !object.foreign && object.oid >= FIRST_USER_OID &&
    persistenceOf(catalog, object) === "permanent";
}

/** How a publication sends the changes of a table. */
export interface Publishing extends Pick<PublicationMember, "targetColumns" | "where"> {
  /** The table whose name, columns and filter they have. */
  table: Table;
  /** 0 if that is the table itself, 1 for its parent, and so on. */
  level: number;
}

/** Whether a publication names a table: by the member that it returns, or with `true` as one of many. */
function membership(
  catalog: Catalog,
  publication: Publication,
  table: Table,
): PublicationMember | boolean {
  if (publication.allTables) return true;
  const members = catalog.children(publication.oid, "publication member");
  return members.some(({ target }) => target === table.schema) ||
    (members.find(({ target }) => target === table.oid) ?? false);
}

/** Changes of partitions are published either as their own, or as those of the highest published table. */
export function publishing(
  catalog: Catalog,
  publication: Publication,
  table: Table,
): Publishing | undefined {
  if (!isPublishable(catalog, table) || (table.partitionKey && !publication.viaRoot)) return;
  const line = [table];
  while (line.at(-1)!.bound) line.push(parentsOf(catalog, line.at(-1)!)[0]!);
  const members = line.map((one) => membership(catalog, publication, one));
  const highest = members.findLastIndex(Boolean);
  if (highest < 0) return;

  const level = publication.viaRoot ? highest : 0;
  const member = members[level]!;
  const { targetColumns, where } = typeof member === "boolean" ? {} : member;
  return { table: line[level]!, level, targetColumns, where };
}

/** The indexes of the columns that a publication sends. */
export function sentColumns(
  { generatedColumns }: Publication,
  { table, targetColumns }: Publishing,
): readonly number[] {
  return targetColumns ?? liveColumns(table).filter((i) => {
    const { generated, virtual } = table.columns[i]!;
    return !generated || (generatedColumns && !virtual);
  });
}

/** The indexes of the columns by which a subscriber finds a row, if the table has a replica identity. */
export function identityColumns(catalog: Catalog, table: Table): readonly number[] | undefined {
  const { oid, replicaIdentity } = table;
  if (replicaIdentity === "full") return liveColumns(table);
  if (replicaIdentity === "nothing") return undefined;
  return replicaIdentity === undefined
    ? catalog.children(oid, "constraint").find(({ type, deferrable }) =>
      type === "primary" && !deferrable
    )?.columns
    : catalog.get<Index>(replicaIdentity)?.keys.map((key) => keyColumn(key)!);
}

/** Why the columns or the filter of a publication do not go with the replica identity, if they do not. */
function identityFault(
  catalog: Catalog,
  publication: Publication,
  table: Table,
  how: Publishing,
): string | undefined {
  const places = columnMap(how.table, table);
  const identity = identityColumns(catalog, table)?.map((column) => places[column]!) ?? [];
  if (how.where?.uses.some(([, column]) => column !== undefined && !identity.includes(column))) {
    return "The publication filters by a column outside the replica identity.";
  }
  const sent = sentColumns(publication, how);
  const lacksIdentity = identity.some((column) => !sent.includes(column));
  if (how.targetColumns && (lacksIdentity || table.replicaIdentity === "full")) {
    return "The publication leaves out a column of the replica identity.";
  }
  if (lacksIdentity && catalog.builtins.version >= 18) {
    return "The replica identity has a generated column that is not published.";
  }
}

/** A published change must identify its row to subscribers. */
export function checkReplicaIdentity(
  catalog: Catalog,
  table: Table,
  event: "update" | "delete",
): void {
  for (const publication of catalog.ofKind("publication")) {
    const how = !table.partitionKey && publication.events.includes(event) &&
      publishing(catalog, publication, table);
    if (!how) continue;
    const identity = identityColumns(catalog, table);
    const subject = `cannot ${event === "delete" ? "delete from" : event} table "${table.name}"`;
    const detail = identityFault(catalog, publication, table, how);
    if (detail) throw new SqlError("42P10", subject, { detail });
    if (identity) continue;
    throw new SqlError(
      "55000",
      `${subject} because it does not have a replica identity and publishes ${event}s`,
      {
        hint: `Before ${event === "delete" ? "deleting from" : "updating"} this table, give it a ` +
          "primary key, or run ALTER TABLE ... REPLICA IDENTITY.",
      },
    );
  }
}

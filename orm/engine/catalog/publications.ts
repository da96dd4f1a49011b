// The tables of publications, and the one way in which they affect statements (PostgreSQL 15, section 31.1).
import { SqlError } from "../sql_error.ts";
import type { Catalog } from "./catalog.ts";
import { persistenceOf } from "./dependencies.ts";
import { parentsOf } from "./inheritance.ts";
import {
  type CatalogObject,
  FIRST_USER_OID,
  type Index,
  liveColumns,
  type Publication,
  type PublicationMember,
  type Table,
} from "./objects.ts";

export function isPublishable(catalog: Catalog, object: CatalogObject): boolean {
  return object.kind === "table" && !object.foreign && object.oid >= FIRST_USER_OID &&
    persistenceOf(catalog, object) === "permanent";
}

/** Whether a publication has a table: through the member that it returns, or with `true` through ALL TABLES. */
export function membership(
  catalog: Catalog,
  publication: Publication,
  table: Table,
): PublicationMember | boolean {
  if (!isPublishable(catalog, table)) return false;
  if (publication.allTables) return true;
  const members = catalog.children(publication.oid, "publication member");
  return members.find(({ target }) => target === table.schema) ??
    members.find(({ target }) => target === table.oid) ??
    (table.bound !== undefined && membership(catalog, publication, parentsOf(catalog, table)[0]!));
}

function identityColumns(catalog: Catalog, table: Table): readonly unknown[] | undefined {
  const { oid, replicaIdentity } = table;
  if (replicaIdentity === "full") return liveColumns(table);
  if (replicaIdentity === "nothing") return undefined;
  return replicaIdentity === undefined
    ? catalog.children(oid, "constraint").find(({ type, deferrable }) =>
      type === "primary" && !deferrable
    )?.columns
    : catalog.get<Index>(replicaIdentity)?.keys.map(({ source }) => source);
}

/** A published change must identify its row to subscribers. */
export function checkReplicaIdentity(
  catalog: Catalog,
  table: Table,
  event: "update" | "delete",
): void {
  for (const publication of catalog.ofKind("publication")) {
    const member = !table.partitionKey && publication.events.includes(event) &&
      membership(catalog, publication, table);
    if (!member) continue;
    const identity = identityColumns(catalog, table);
    const subject = `cannot ${event === "delete" ? "delete from" : event} table "${table.name}"`;
    const { targetColumns, where } = member !== true && member.target === table.oid ? member : {};
    const detail = where?.uses.some(([, column]) =>
        column !== undefined && !identity?.includes(column)
      )
      ? "Column used in the publication WHERE expression is not part of the replica identity."
      : targetColumns && identity?.some((column) => !targetColumns.includes(column as number)) &&
        "Column list used by the publication does not cover the replica identity.";
    if (detail) throw new SqlError("42P10", subject, { detail });
    if (identity) continue;
    throw new SqlError(
      "55000",
      `${subject} because it does not have a replica identity and publishes ${event}s`,
      {
        hint: `To enable ${
          event === "delete" ? "deleting from" : "updating"
        } the table, set REPLICA IDENTITY using ALTER TABLE.`,
      },
    );
  }
}

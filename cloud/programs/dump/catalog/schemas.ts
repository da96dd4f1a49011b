/** Schemas, extensions and collations. */
import { quote, quoteText } from "../../../../orm/internal.ts";
import { joined, statements } from "../sql_text.ts";
import type { DumpObject, Named } from "./objects.ts";
import { namedColumns, schemaName, type Source } from "./source.ts";

/** The schema `public` of a new database. */
const PUBLIC = { owner: "pg_database_owner", comment: "standard public schema" };
/** The libraries that provide locales, by their letters in the catalogs. */
export const PROVIDERS: Readonly<Record<string, string>> = { b: "builtin", c: "libc", i: "icu" };

/** The columns of `pg_collation`. Those of a locale have changed between versions. */
interface CollationRow extends Named {
  collprovider: string;
  collisdeterministic: boolean;
  collcollate: string | null;
  collctype: string | null;
  colliculocale?: string | null;
  colllocale?: string | null;
  collicurules?: string | null;
}

/** Every database has `public`, so a dump has only what differs from that of a new one. */
function asExisting(schema: DumpObject): DumpObject {
  const owner = quote(schema.owner!);
  const isMoved = schema.owner !== PUBLIC.owner;
  return {
    ...schema,
    create: isMoved ? "-- Every new database has this schema.\n" : undefined,
    // PostgreSQL's pg_restore gives no owner to an entry without this text.
    drop: "-- The schema public stays.\n",
    comments: schema.comments!.map((subject) => ({ ...subject, initial: PUBLIC.comment })),
    grants: schema.grants!.map((subject) => ({
      ...subject,
      initial: [`${owner}=UC/${owner}`, `=U/${owner}`],
    })),
  };
}

/** @param createsPublic Whether `public` is written as any other schema. */
export async function readSchemas(source: Source, createsPublic: boolean): Promise<DumpObject[]> {
  const rows = await source.select<Named>(
    `SELECT ${namedColumns("nsp", false)}, nspacl AS acl FROM pg_namespace o
      WHERE nspname !~ '^pg_' AND nspname <> 'information_schema'`,
  );
  return rows.map((row) => {
    const schema = {
      ...source.describe("schema", "SCHEMA", row, { grantKind: "SCHEMA" }),
      create: statements(`CREATE SCHEMA ${source.qualify(row)}`),
    };
    return row.name === "public" && !createsPublic ? asExisting(schema) : schema;
  });
}

export async function readExtensions(source: Source): Promise<DumpObject[]> {
  const rows = await source.userRows<Named & { home: string }>(
    "pg_extension",
    `o.oid, extname AS name, ${schemaName("extnamespace")} AS home`,
  );
  return rows.map((row) => ({
    ...source.describe("extension", "EXTENSION", row),
    create: statements(
      `CREATE EXTENSION IF NOT EXISTS ${source.qualify(row)} WITH SCHEMA ${source.quote(row.home)}`,
    ),
  }));
}

function collationOptions(row: CollationRow): string {
  const { collcollate, collctype, collicurules } = row;
  const locale = row.colllocale ?? row.colliculocale ?? (collcollate === collctype && collcollate);
  return joined(", ", [
    `provider = ${PROVIDERS[row.collprovider]}`,
    !row.collisdeterministic && "deterministic = false",
    typeof locale === "string"
      ? `locale = ${quoteText(locale)}`
      : `lc_collate = ${quoteText(collcollate ?? "")}, lc_ctype = ${quoteText(collctype ?? "")}`,
    collicurules && `rules = ${quoteText(collicurules)}`,
  ]);
}

export async function readCollations(source: Source): Promise<DumpObject[]> {
  const rows = await source.userRows<CollationRow>("pg_collation", `${namedColumns("coll")}, o.*`);
  return rows.map((row) => ({
    ...source.describe("collation", "COLLATION", row),
    create: statements(`CREATE COLLATION ${source.qualify(row)} (${collationOptions(row)})`),
  }));
}

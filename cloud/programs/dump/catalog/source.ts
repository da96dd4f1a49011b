/** The database that is dumped. Rows of its catalogs arrive as JSON, so arrays need no parser. */
import { getOrInsert } from "../../../../_internal/get_or_insert.ts";
import type { Connection } from "../../postgres/connection.ts";
import type { Quote } from "../sql_text.ts";
import {
  type Address,
  addressOf,
  type CATALOG,
  type DumpObject,
  type GrantKind,
  type Named,
  type ObjectType,
} from "./objects.ts";

/** Lower OIDs are those of built-in objects. */
export const FIRST_USER_OID = 16_384;

/** Returns the SQL for the name of a schema. */
export function schemaName(oid: string): string {
  return `(SELECT n.nspname FROM pg_namespace n WHERE n.oid = ${oid})`;
}

/** Returns the SQL for an object's name with its schema, or for null. */
export function fullName(catalog: string, prefix: string, oid: string): string {
  return `(SELECT format('%I.%I', ${schemaName(`named.${prefix}namespace`)}, named.${prefix}name)
    FROM ${catalog} named WHERE named.oid = ${oid})`;
}

/** Returns the SQL for the name of the function in a `regproc`, or for null. */
export function functionName(column: string): string {
  return `nullif(${column}::text, '-')`;
}

/** Returns the SQL for the columns of {@linkcode Named}, in a catalog whose alias is `o`. */
export function namedColumns(prefix: string, hasSchema = true): string {
  const schema = hasSchema ? `, ${schemaName(`o.${prefix}namespace`)} AS schema` : "";
  return `o.oid, o.${prefix}name AS name, pg_get_userbyid(o.${prefix}owner) AS owner${schema}`;
}

/** The ways in which an object differs from the usual one. */
interface Naming {
  /** Follows its name in statements, such as the arguments of a function. */
  readonly suffix?: string;
  /** Its keyword in `GRANT`, if it has privileges. */
  readonly grantKind?: GrantKind;
}

export class Source {
  /** @param keepsCompression Whether the methods of compression of columns are written. */
  constructor(
    readonly connection: Connection,
    readonly quote: Quote,
    readonly keepsCompression = true,
  ) {}

  /** Such as 15. */
  get version(): number {
    return this.connection.version;
  }

  /** @throws {PostgresError} */
  async run(sql: string): Promise<void> {
    await this.connection.select(sql);
  }

  /** @throws {PostgresError} */
  async select<Row>(sql: string): Promise<Row[]> {
    const { rows } = await this.connection.select(`SELECT to_json(r) FROM (${sql}) r`);
    return rows.map(([json]) => JSON.parse(json!));
  }

  /** Returns the rows of a catalog, whose alias is `o`, that are not built in. */
  userRows<Row>(catalog: string, columns: string, condition = "true"): Promise<Row[]> {
    return this.select(
      `SELECT ${columns} FROM ${catalog} o WHERE o.oid >= ${FIRST_USER_OID} AND ${condition}`,
    );
  }

  qualify({ schema, name }: Pick<Named, "schema" | "name">): string {
    return schema === undefined ? this.quote(name) : `${this.quote(schema)}.${this.quote(name)}`;
  }

  /** Returns all of an object but its `CREATE`, for one that statements call `TYPE schema.name`. */
  describe(
    catalog: keyof typeof CATALOG,
    type: ObjectType,
    row: Named,
    { suffix = "", grantKind }: Naming = {},
  ): DumpObject & { address: Address } {
    const { name, schema, owner, acl = null } = row;
    const address = addressOf(catalog, row.oid);
    const subject = (keyword: string) => ({
      address,
      sql: `${keyword} ${this.qualify(row)}${suffix}`,
      label: `${keyword} ${this.quote(name)}${suffix}`,
    });
    return {
      type,
      name,
      schema,
      owner,
      address,
      drop: `DROP ${subject(type).sql};\n`,
      comments: [subject(type)],
      grants: grantKind ? [{ ...subject(grantKind), kind: grantKind, acl }] : [],
    };
  }
}

/** Returns the rows by one of their columns. */
export function groupBy<Row>(
  rows: readonly Row[],
  keyOf: (row: Row) => string,
): Map<string, Row[]> {
  const groups = new Map<string, Row[]>();
  for (const row of rows) getOrInsert(groups, keyOf(row), () => []).push(row);
  return groups;
}

/** The columns of tables, views, indexes and composite types. */
import { type Acl, addressOf, type Named, type Subject } from "./objects.ts";
import { FIRST_USER_OID, fullName, groupBy, type Source } from "./source.ts";

export interface Column {
  readonly relation: string;
  readonly number: number;
  readonly name: string;
  readonly type: string;
  /** Set if it is not that of its type. */
  readonly collation: string | null;
  readonly storage: string | null;
  readonly compression: string;
  readonly statistics: number | null;
  readonly options: string[] | null;
  readonly foreignOptions: string[] | null;
  readonly acl: Acl;
  readonly isNotNull: boolean;
  /** Whether its table declares it, and does not only inherit it. */
  readonly isLocal: boolean;
  /** `a` for always, `d` for by default, or empty. */
  readonly identity: string;
  /** `s` for stored, `v` for virtual, or empty. */
  readonly generated: string;
  /** Its default, or what it is generated from. */
  readonly expression: string | null;
  readonly expressionOid: string | null;
}

/** Returns the columns in their order, by the OIDs of their relations. */
export async function readColumns(source: Source): Promise<Map<string, Column[]>> {
  const rows = await source.select<Column>(
    `SELECT attrelid AS relation, attnum AS number, attname AS name,
        format_type(atttypid, atttypmod) AS type,
        CASE WHEN attcollation <> t.typcollation
          THEN ${fullName("pg_collation", "coll", "attcollation")} END AS collation,
        nullif(attstorage, t.typstorage) AS storage, attcompression AS compression,
        nullif(attstattarget, -1) AS statistics, attoptions AS options,
        attfdwoptions AS "foreignOptions", attacl AS acl, attnotnull AS "isNotNull",
        attislocal AS "isLocal", attidentity AS identity, attgenerated AS generated,
        pg_get_expr(d.adbin, d.adrelid) AS expression, d.oid AS "expressionOid"
      FROM pg_attribute
        JOIN pg_type t ON t.oid = atttypid
        LEFT JOIN pg_attrdef d ON d.adrelid = attrelid AND d.adnum = attnum
      WHERE attrelid >= ${FIRST_USER_OID} AND attnum > 0 AND NOT attisdropped`,
  );
  return groupBy(rows.sort((a, b) => a.number - b.number), ({ relation }) => relation);
}

export function collateClause({ collation }: Pick<Column, "collation">): string {
  return collation === null ? "" : ` COLLATE ${collation}`;
}

/** Returns a column as the subject of a comment. */
export function columnSubject(source: Source, holder: Named, column: Column): Subject {
  const quoted = source.quote(column.name);
  return {
    address: addressOf("relation", column.relation),
    column: { number: column.number, quoted },
    sql: `COLUMN ${source.qualify(holder)}.${quoted}`,
    label: `COLUMN ${source.quote(holder.name)}.${quoted}`,
  };
}

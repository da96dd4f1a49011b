/**
 * Reads one object from PostgreSQL's catalogs: its definition, and the properties that a definition
 * leaves out. Each is selected as the statement that sets it, or as NULL if it has its default.
 *
 * @module
 */
import { read } from "../schema_diff.ts";
import type { DriverConnection } from "../../driver.ts";

/** The kinds of objects that a change of a table can take along. */
export type ObjectKind =
  | "view"
  | "column"
  | "policy"
  | "trigger"
  | "rule"
  | "index"
  | "constraint"
  | "statistics"
  | "sequence";

/** The name of an object, which it keeps when it is dropped and created again. */
export interface Address {
  readonly kind: ObjectKind;
  /** Its table as SQL. A view, an index and a sequence have their own name here. */
  readonly relation: string;
  /** Its name within the relation; empty for the relation itself. */
  readonly name: string;
}

/** An object as the database has it. */
export interface LiveObject extends Address {
  /** The same for the same object, however its address was written. */
  readonly id: string;
  /** The statement that creates it; `null` if it is a part of another object. */
  readonly definition: string | null;
  /** The statement that gets it out of the way; `null` if none is needed. */
  readonly release: string | null;
  /** The statements that set its further properties, by the names of those. */
  readonly properties: Readonly<Record<string, string | null>>;
}

/** The SQL for a kind. `c` is the relation, `x` the object's row, and `$2` its name. */
interface KindQuery {
  readonly join: string;
  /** Its catalog, OID and column number. */
  readonly id: readonly [catalog: string, oid: string, part?: string];
  /** The way `COMMENT ON` names it. */
  readonly title: string;
  readonly definition: string;
  readonly release: string;
  readonly properties: Readonly<Record<string, string>>;
}

const RELATION = "c.oid::regclass::text";
const VIEW = `CASE c.relkind WHEN 'm' THEN 'MATERIALIZED VIEW ' ELSE 'VIEW ' END || ${RELATION}`;
const ALTER_TABLE = `'ALTER TABLE ' || ${RELATION}`;
const ALTER_COLUMN = `${ALTER_TABLE} || ' ALTER ' || quote_ident(attname)`;
const STATISTICS = "stxnamespace::regnamespace::text || '.' || quote_ident(stxname)";
const TABLESPACE = `' SET TABLESPACE ' ||
  (SELECT quote_ident(spcname) FROM pg_tablespace WHERE oid = c.reltablespace)`;

const onRelation = (kind: string) => `'${kind} ' || quote_ident($2) || ' ON ' || ${RELATION}`;
const optionList = (options: string) =>
  `'(' || (SELECT string_agg(quote_ident(split_part(one, '=', 1)) || '=' ||
    quote_literal(substr(one, strpos(one, '=') + 1)), ', ') FROM unnest(${options}) one) || ')'`;
const firing = (state: string) =>
  `CASE ${state} WHEN 'D' THEN ' DISABLE' WHEN 'A' THEN ' ENABLE ALWAYS'
    WHEN 'R' THEN ' ENABLE REPLICA' END`;
/** PostgreSQL 17 has NULL for the default target, and earlier versions have -1. */
const target = (column: string) => `' SET STATISTICS ' || nullif(${column}, -1)::text`;
/** Whether an object is neither a constraint's index nor a partition's copy of its parent's. */
const standsAlone = (catalog: string, oid: string) =>
  `NOT EXISTS (SELECT FROM pg_depend WHERE classid = '${catalog}'::regclass AND objid = ${oid}
    AND deptype IN ('i', 'P'))`;

/** The triggers of a foreign key get new names with it, so the statement has to look them up. */
const KEY_TRIGGERS = `(SELECT string_agg('DO ' || quote_literal(format(
    'BEGIN EXECUTE (SELECT %L || quote_ident(tgname) FROM pg_trigger JOIN pg_constraint k ' ||
    'ON k.oid = tgconstraint WHERE conrelid = %s AND conname = %L AND tgfoid = %s AND tgrelid = %s); END',
    'ALTER TABLE ' || tgrelid::regclass::text || ${firing("tgenabled")} || ' TRIGGER ',
    c.oid, conname, tgfoid::oid, tgrelid)), '; ')
  FROM pg_trigger WHERE tgconstraint = x.oid AND tgisinternal AND tgenabled <> 'O')`;

const KINDS: Readonly<Record<ObjectKind, KindQuery>> = {
  view: {
    join: "JOIN pg_class x ON x.oid = c.oid AND c.relkind IN ('v', 'm')",
    id: ["pg_class", "c.oid"],
    title: VIEW,
    definition: `'CREATE ' || ${VIEW} ||
      coalesce(' WITH (' || array_to_string(c.reloptions, ', ') || ')', '') ||
      ' AS ' || rtrim(pg_get_viewdef(c.oid, true), ';')`,
    release: `'DROP ' || ${VIEW}`,
    properties: {
      "tablespace": `'ALTER ' || ${VIEW} || ${TABLESPACE}`,
      "access method": `'ALTER ' || ${VIEW} || ' SET ACCESS METHOD ' ||
        (SELECT quote_ident(amname) FROM pg_am WHERE oid = c.relam AND amname <> 'heap')`,
      "parameters": `'ALTER ' || ${VIEW} || ' SET ' ||
        regexp_replace((SELECT ${optionList("t.reloptions")} FROM pg_class t
          WHERE t.oid = c.reltoastrelid), '([( ])(\\w+=)', '\\1toast.\\2', 'g')`,
      "emptiness":
        `CASE WHEN NOT c.relispopulated THEN 'REFRESH ' || ${VIEW} || ' WITH NO DATA' END`,
    },
  },
  column: {
    join: `JOIN pg_attribute x ON attrelid = c.oid AND attname = $2 AND attnum > 0
      JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_attrdef ON adrelid = c.oid AND adnum = attnum`,
    id: ["pg_class", "c.oid", "attnum"],
    title: `'COLUMN ' || ${RELATION} || '.' || quote_ident(attname)`,
    definition:
      `CASE WHEN attgenerated <> '' AND attislocal THEN ${ALTER_TABLE} || ' ADD COLUMN ' ||
      quote_ident(attname) || ' ' || format_type(atttypid, atttypmod) ||
      coalesce(' COLLATE ' || (SELECT quote_ident(collname) FROM pg_collation
        WHERE oid = attcollation AND oid <> t.typcollation), '') ||
      ' GENERATED ALWAYS AS (' || pg_get_expr(adbin, adrelid) || ')' ||
      CASE attgenerated WHEN 'v' THEN ' VIRTUAL' ELSE ' STORED' END ||
      CASE WHEN attnotnull THEN ' NOT NULL' ELSE '' END END`,
    release: "NULL",
    properties: {
      "default": `CASE c.relkind WHEN 'v'
        THEN ${ALTER_COLUMN} || ' SET DEFAULT ' || pg_get_expr(adbin, adrelid) END`,
      "storage": `CASE WHEN attstorage <> t.typstorage AND c.relkind <> 'v'
        THEN ${ALTER_COLUMN} || ' SET STORAGE ' || CASE attstorage WHEN 'p' THEN 'PLAIN'
          WHEN 'e' THEN 'EXTERNAL' WHEN 'm' THEN 'MAIN' ELSE 'EXTENDED' END END`,
      // PostgreSQL 13 lacks this column.
      "compression": `${ALTER_COLUMN} || ' SET COMPRESSION ' ||
        CASE to_jsonb(x) ->> 'attcompression' WHEN 'p' THEN 'pglz' WHEN 'l' THEN 'lz4' END`,
      "statistics": `${ALTER_COLUMN} || ${target("attstattarget")}`,
      "options": `${ALTER_COLUMN} || ' SET ' || ${optionList("attoptions")}`,
    },
  },
  policy: {
    join: "JOIN pg_policy x ON polrelid = c.oid AND polname = $2",
    id: ["pg_policy", "x.oid"],
    title: onRelation("POLICY"),
    definition: `(SELECT format('CREATE %s AS %s FOR %s TO %s%s%s', ${onRelation("POLICY")},
        permissive, cmd, (SELECT string_agg(quote_ident(one), ', ') FROM unnest(roles) one),
        ' USING (' || qual || ')', ' WITH CHECK (' || with_check || ')')
      FROM pg_policies JOIN pg_namespace n ON nspname = schemaname
      WHERE n.oid = c.relnamespace AND tablename = c.relname AND policyname = polname)`,
    release: `'DROP ' || ${onRelation("POLICY")}`,
    properties: {},
  },
  trigger: {
    join: "JOIN pg_trigger x ON tgrelid = c.oid AND tgname = $2",
    id: ["pg_trigger", "x.oid"],
    title: onRelation("TRIGGER"),
    definition: "CASE WHEN tgparentid = 0 THEN pg_get_triggerdef(x.oid, true) END",
    release: `CASE WHEN tgparentid = 0 THEN 'DROP ' || ${onRelation("TRIGGER")} END`,
    properties: {
      "state": `${ALTER_TABLE} || ${firing("tgenabled")} || ' TRIGGER ' || quote_ident(tgname)`,
    },
  },
  rule: {
    join: "JOIN pg_rewrite x ON ev_class = c.oid AND rulename = $2",
    id: ["pg_rewrite", "x.oid"],
    title: onRelation("RULE"),
    definition: "rtrim(pg_get_ruledef(x.oid, true), ';')",
    release: `'DROP ' || ${onRelation("RULE")}`,
    properties: {
      "state": `${ALTER_TABLE} || ${firing("ev_enabled")} || ' RULE ' || quote_ident(rulename)`,
    },
  },
  index: {
    join: "JOIN pg_index x ON indexrelid = c.oid",
    id: ["pg_class", "c.oid"],
    title: `'INDEX ' || ${RELATION}`,
    definition: `CASE WHEN ${standsAlone("pg_class", "c.oid")}
      THEN replace(pg_get_indexdef(c.oid, 0, true), ' ON ONLY ', ' ON ') END`,
    release: "NULL",
    properties: {
      "tablespace": `'ALTER INDEX ' || ${RELATION} || ${TABLESPACE}`,
      "parameters": `'ALTER INDEX ' || ${RELATION} || ' SET ' || ${optionList("c.reloptions")}`,
      "statistics":
        `(SELECT string_agg('ALTER INDEX ' || ${RELATION} || ' ALTER ' || attnum::text ||
        ${target("attstattarget")}, '; ') FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0)`,
      "clustering": `CASE WHEN indisclustered THEN 'ALTER TABLE ' || indrelid::regclass::text ||
        ' CLUSTER ON ' || quote_ident(c.relname) END`,
      "replica identity": `CASE WHEN indisreplident THEN 'ALTER TABLE ' ||
        indrelid::regclass::text || ' REPLICA IDENTITY USING INDEX ' || quote_ident(c.relname) END`,
    },
  },
  constraint: {
    join: "JOIN pg_constraint x ON conrelid = c.oid AND conname = $2",
    id: ["pg_constraint", "x.oid"],
    title: onRelation("CONSTRAINT"),
    definition: `CASE WHEN contype NOT IN ('t', 'n') AND conislocal AND conparentid = 0
      THEN ${ALTER_TABLE} || ' ADD CONSTRAINT ' || quote_ident(conname) || ' ' ||
        pg_get_constraintdef(x.oid) END`,
    release: `CASE WHEN contype = 'f' AND conparentid = 0
      THEN ${ALTER_TABLE} || ' DROP CONSTRAINT ' || quote_ident(conname) END`,
    properties: { "state": KEY_TRIGGERS },
  },
  statistics: {
    join: "JOIN pg_statistic_ext x ON stxrelid = c.oid AND stxname = $2",
    id: ["pg_statistic_ext", "x.oid"],
    title: `'STATISTICS ' || ${STATISTICS}`,
    definition: "pg_get_statisticsobjdef(x.oid)",
    release: `'DROP STATISTICS ' || ${STATISTICS}`,
    properties: {
      "target": `'ALTER STATISTICS ' || ${STATISTICS} || ${target("stxstattarget")}`,
      "owner": `CASE WHEN stxowner::regrole::text <> quote_ident(current_user)
        THEN 'ALTER STATISTICS ' || ${STATISTICS} || ' OWNER TO ' || stxowner::regrole::text END`,
    },
  },
  // A sequence is not dropped, only detached from its column for a while.
  sequence: {
    join: "JOIN pg_sequence x ON seqrelid = c.oid",
    id: ["pg_class", "c.oid"],
    title: `'SEQUENCE ' || ${RELATION}`,
    definition: "NULL",
    release: `'ALTER SEQUENCE ' || ${RELATION} || ' OWNED BY NONE'`,
    properties: {
      "column": `(SELECT 'ALTER SEQUENCE ' || ${RELATION} || ' OWNED BY ' ||
          attrelid::regclass::text || '.' || quote_ident(attname)
        FROM pg_depend JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid
        WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'a')`,
    },
  },
};

function queryOf({ join, id: [catalog, oid, part = "0"], title, ...kind }: KindQuery): string {
  const about = `classoid = '${catalog}'::regclass AND objoid = ${oid} AND objsubid = ${part}`;
  const properties = Object.entries({
    ...kind.properties,
    "comment": `(SELECT 'COMMENT ON ' || ${title} || ' IS ' || quote_literal(description)
      FROM pg_description WHERE ${about})`,
    "security label":
      `(SELECT string_agg('SECURITY LABEL FOR ' || quote_ident(provider) || ' ON ' ||
      ${title} || ' IS ' || quote_literal(label), '; ') FROM pg_seclabel WHERE ${about})`,
  }).map(([name, sql]) => `'${name}', ${sql}`);
  return `SELECT json_build_array('${catalog}'::regclass::oid::text, ${oid}::text, ${part})::text,
      (${kind.definition})::text, (${kind.release})::text, json_build_object(${properties})::text
    FROM pg_class c ${join} WHERE c.oid = to_regclass($1) AND $2::text IS NOT NULL`;
}

/** Reads an object; `undefined` if the database does not have it. */
export async function readObject(
  connection: DriverConnection,
  { kind, relation, name }: Address,
): Promise<LiveObject | undefined> {
  const query = queryOf(KINDS[kind]).replaceAll(/\$2\b(?!::)/g, "$$2::text");
  const [row] = await read(connection, query, relation, name);
  if (row === undefined) return undefined;

  const [id, definition, release, properties] = row as [string, string, string, string];
  return { kind, relation, name, id, definition, release, properties: JSON.parse(properties) };
}

/** The objects that depend on the one with the catalog `$1`, the OID `$2` and the column `$3`. */
const DEPENDENTS = `WITH d AS (
    SELECT classid, objid, deptype FROM pg_depend WHERE refclassid = $1::text::oid
      AND refobjid = $2::text::oid AND $3::int IN (0, refobjsubid)
  ), own AS (SELECT oid FROM pg_class WHERE $1::text::oid = 'pg_class'::regclass AND oid = $2::text::oid)
  SELECT kind, relation::regclass::text, name FROM (
    SELECT CASE rulename WHEN '_RETURN' THEN 'view' ELSE 'rule' END, ev_class,
      CASE rulename WHEN '_RETURN' THEN '' ELSE rulename::text END
    FROM d JOIN pg_rewrite x ON classid = 'pg_rewrite'::regclass AND x.oid = objid
    UNION SELECT 'policy', polrelid, polname::text
    FROM d JOIN pg_policy x ON classid = 'pg_policy'::regclass AND x.oid = objid
    UNION SELECT 'trigger', tgrelid, tgname::text
    FROM d JOIN pg_trigger x ON classid = 'pg_trigger'::regclass AND x.oid = objid AND NOT tgisinternal
    UNION SELECT 'constraint', conrelid, conname::text
    FROM d JOIN pg_constraint x ON classid = 'pg_constraint'::regclass AND x.oid = objid
    UNION SELECT 'statistics', stxrelid, stxname::text
    FROM d JOIN pg_statistic_ext x ON classid = 'pg_statistic_ext'::regclass AND x.oid = objid
    UNION SELECT CASE relkind WHEN 'S' THEN 'sequence' ELSE 'index' END, x.oid, ''
    FROM d JOIN pg_class x ON classid = 'pg_class'::regclass AND x.oid = objid
    WHERE relkind IN ('i', 'I') OR (relkind = 'S' AND deptype = 'a')
    UNION SELECT 'column', attrelid, attname::text
    FROM own JOIN pg_class x ON x.oid = own.oid AND relkind IN ('v', 'm') AND $3::int = 0
    JOIN pg_attribute ON attrelid = x.oid AND attnum > 0
    UNION SELECT 'column', inhrelid, attname::text
    FROM own JOIN pg_inherits ON inhparent = own.oid AND $3::int > 0
    JOIN pg_attribute ON attrelid = own.oid AND attnum = $3::int
  ) found (kind, relation, name) ORDER BY 1 DESC, 2, 3`;

/** Lists what depends directly on an object, with a view's columns and the partitions' columns. */
export async function dependentsOf(
  connection: DriverConnection,
  { id }: LiveObject,
): Promise<Address[]> {
  const [catalog, oid, part] = JSON.parse(id) as [string, string, number];
  const rows = await read(connection, DEPENDENTS, catalog, oid, part);
  return (rows as [ObjectKind, string, string][])
    .map(([kind, relation, name]) => ({ kind, relation, name }));
}

/** Names an object for people: `policy own of tickets`. */
export function describeAddress({ kind, relation, name }: Address): string {
  return name === "" ? `${kind} ${relation}` : `${kind} ${name} of ${relation}`;
}

/**
 * Reads what PostgreSQL's catalogs say about the schema `public`, and what each tenant sees in it.
 *
 * Every column of a catalog is read unless it is listed here, so a later PostgreSQL's new columns are
 * compared too. Names take the place of OIDs and of column numbers.
 */
import type { PostgresConnection } from "../../postgres/mod.ts";

/** Facts as text, under keys such as `pg_trigger.tgenabled of trigger audit on table tickets`. */
export type Facts = ReadonlyMap<string, string>;

interface Catalog {
  /** The rows, as `x`. The relation that a row belongs to is `c`. */
  readonly from: string;
  /** The name of a row. */
  readonly key: string;
  /** The columns that the key covers, or that describe storage and history. */
  readonly ignored: readonly string[];
  /** Expressions in place of columns. */
  readonly named: Readonly<Record<string, string>>;
}

const described = (catalog: string, oid = "x.oid", part = "0") =>
  `pg_describe_object('${catalog}'::regclass, ${oid}, ${part})`;
const sorted = (array: string) => `ARRAY(SELECT item::text FROM unnest(${array}) item ORDER BY 1)`;
const columnNames = (relation: string, numbers: string) =>
  `ARRAY(SELECT attname FROM unnest(${numbers}::int2[]) WITH ORDINALITY listed (number, place)
    LEFT JOIN pg_attribute ON attrelid = ${relation} AND attnum = number ORDER BY place)`;

/** The catalogs that are compared. */
export const CATALOGS: Readonly<Record<string, Catalog>> = {
  pg_class: {
    from: "pg_class x JOIN pg_class c ON c.oid = x.oid",
    key: described("pg_class"),
    ignored: [
      ...["oid", "relname", "relnamespace", "reltype", "relfilenode", "reltoastrelid", "relnatts"],
      ...["relpages", "reltuples", "relallvisible", "relallfrozen", "relfrozenxid", "relminmxid"],
      // These stay set until a vacuum.
      ...["relhasindex", "relhasrules", "relhastriggers"],
    ],
    named: {
      relowner: "x.relowner::regrole",
      reloptions: sorted("x.reloptions"),
      relacl: sorted(
        `coalesce(x.relacl, acldefault(CASE x.relkind WHEN 'S' THEN 's' ELSE 'r' END::"char", x.relowner))`,
      ),
    },
  },
  pg_attribute: {
    from: "pg_attribute x JOIN pg_class c ON c.oid = attrelid AND attnum > 0 AND NOT attisdropped",
    // The columns of an index keep their names when the table's are renamed.
    key: `CASE c.relkind WHEN 'i' THEN 'column ' || attnum || ' of index ' || c.relname
      ELSE ${described("pg_class", "attrelid", "attnum")} END`,
    ignored: ["attrelid", "attname", "attnum", "atthasmissing", "attmissingval"],
    named: {
      atttypid: "atttypid::regtype",
      attacl: sorted("attacl"),
      attoptions: sorted("attoptions"),
      // An index copies these from the table's column as it is at that moment.
      attstorage: "CASE WHEN c.relkind <> 'i' THEN attstorage END",
      attcompression: "CASE WHEN c.relkind <> 'i' THEN attcompression END",
    },
  },
  pg_attrdef: {
    from: "pg_attrdef x JOIN pg_class c ON c.oid = adrelid",
    key: described("pg_class", "adrelid", "adnum"),
    ignored: ["oid", "adrelid", "adnum"],
    named: { adbin: "pg_get_expr(adbin, adrelid, true)" },
  },
  pg_policy: {
    from: "pg_policy x JOIN pg_class c ON c.oid = polrelid",
    key: described("pg_policy"),
    ignored: ["oid", "polname", "polrelid"],
    named: {
      polroles: sorted("polroles::regrole[]"),
      polqual: "pg_get_expr(polqual, polrelid, true)",
      polwithcheck: "pg_get_expr(polwithcheck, polrelid, true)",
    },
  },
  pg_trigger: {
    from: "pg_trigger x JOIN pg_class c ON c.oid = tgrelid",
    // The name of a foreign key's trigger contains an OID.
    key: `CASE WHEN tgisinternal THEN tgfoid::regproc || ' of ' ||
      ${described("pg_constraint", "tgconstraint")} ELSE ${described("pg_trigger")} END`,
    ignored: ["oid", "tgname", "tgrelid", "tgconstraint"],
    named: {
      tgfoid: "tgfoid::regproc",
      tgconstrrelid: "tgconstrrelid::regclass",
      tgconstrindid: "tgconstrindid::regclass",
      tgattr: columnNames("tgrelid", "tgattr"),
      tgqual: "substring(pg_get_triggerdef(x.oid, true) FROM ' WHEN (.*) EXECUTE ')",
    },
  },
  pg_rewrite: {
    from: "pg_rewrite x JOIN pg_class c ON c.oid = ev_class",
    key: described("pg_rewrite"),
    ignored: ["oid", "rulename", "ev_class"],
    named: { ev_qual: "ev_qual::text <> '<>'", ev_action: "pg_get_ruledef(x.oid, true)" },
  },
  pg_index: {
    from: "pg_index x JOIN pg_class c ON c.oid = indrelid",
    key: described("pg_class", "indexrelid"),
    ignored: ["indexrelid", "indcheckxmin"],
    named: {
      indrelid: "indrelid::regclass",
      indkey: columnNames("indrelid", "indkey"),
      indexprs: "pg_get_expr(indexprs, indrelid, true)",
      indpred: "pg_get_expr(indpred, indrelid, true)",
    },
  },
  pg_constraint: {
    from: "pg_constraint x JOIN pg_class c ON c.oid = conrelid",
    key: described("pg_constraint"),
    ignored: ["oid", "conname", "connamespace", "conrelid"],
    named: {
      conindid: "conindid::regclass",
      confrelid: "confrelid::regclass",
      conkey: columnNames("conrelid", "conkey"),
      confkey: columnNames("confrelid", "confkey"),
      confdelsetcols: columnNames("conrelid", "confdelsetcols"),
      conbin: "pg_get_expr(conbin, conrelid, true)",
    },
  },
  pg_sequence: {
    from: "pg_sequence x JOIN pg_class c ON c.oid = seqrelid",
    key: described("pg_class", "seqrelid"),
    ignored: ["seqrelid"],
    named: { seqtypid: "seqtypid::regtype", last_value: "pg_sequence_last_value(seqrelid)" },
  },
  pg_statistic_ext: {
    from: "pg_statistic_ext x JOIN pg_class c ON c.oid = stxrelid",
    key: described("pg_statistic_ext"),
    ignored: ["oid", "stxname", "stxnamespace", "stxrelid"],
    named: {
      stxowner: "stxowner::regrole",
      stxkeys: sorted(columnNames("stxrelid", "stxkeys")),
      stxexprs: "pg_get_expr(stxexprs, stxrelid, true)",
    },
  },
};

const FIRST_USER_OID = 16_384;
/** The table in which migrations are noted, with its index. */
const STATE_TABLE = "_migrations";

function queryOf(name: string, { from, key, ignored, named }: Catalog): string {
  const pairs = Object.entries(named).map(([column, value]) => `'${column}', ${value}`);
  return `SELECT '${name}', ${key},
      (to_jsonb(x) - '{${ignored}}'::text[] || jsonb_build_object(${pairs}))::text
    FROM ${from} WHERE c.relnamespace = 'public'::regnamespace`;
}

const CATALOG_QUERY = [
  ...Object.entries(CATALOGS).map(([name, catalog]) => queryOf(name, catalog)),
  `SELECT 'pg_description', pg_describe_object(classoid, objoid, objsubid),
      jsonb_build_object('description', description)::text
    FROM pg_description WHERE objoid >= ${FIRST_USER_OID}`,
  `SELECT 'pg_depend', pg_describe_object(classid, objid, 0),
      jsonb_build_object('refobjid', pg_describe_object(refclassid, refobjid, refobjsubid))::text
    FROM pg_depend JOIN pg_sequence ON seqrelid = objid
    WHERE classid = 'pg_class'::regclass AND refobjsubid > 0`,
].join(" UNION ALL ");

/** Reads the catalogs. */
export async function readCatalogs(connection: PostgresConnection): Promise<Facts> {
  const { rows } = await connection.query<[string, string, string]>(CATALOG_QUERY, [], {
    asArray: true,
  });

  const facts = new Map<string, string>();
  for (const [catalog, object, columns] of rows) {
    if (object.includes(STATE_TABLE)) continue;
    for (const [column, value] of Object.entries(JSON.parse(columns))) {
      facts.set(`${catalog}.${column} of ${object}`, JSON.stringify(value));
    }
  }
  return facts;
}

/** Defines the function that {@linkcode readRows} calls, for one connection. */
export const ROW_READER = `CREATE FUNCTION pg_temp.rows_seen(relation text, who text, tenant text)
  RETURNS text LANGUAGE plpgsql AS $$
  DECLARE seen text;
  BEGIN
    PERFORM set_config('role', who, true), set_config('app.tenant', tenant, true);
    EXECUTE format('SELECT jsonb_agg(to_jsonb(r) ORDER BY to_jsonb(r)) FROM %I r', relation)
      INTO seen;
    PERFORM set_config('role', 'none', true);
    RETURN coalesce(seen, '[]');
  EXCEPTION WHEN OTHERS THEN
    RETURN 'error ' || SQLSTATE;
  END $$`;

const ROWS_QUERY = `SELECT format('rows of %s for %s as %s', relname, tenant, who),
    pg_temp.rows_seen(relname, who, tenant)
  FROM pg_class, (VALUES ('guards_app', 'red'), ('guards_app', 'blue'), ('guards_auditor', 'red'),
    ('none', 'nobody')) readers (who, tenant)
  WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'v', 'm')
    AND relname <> '${STATE_TABLE}'`;

/** Reads every table and view as each tenant, as an auditor and as the superuser. */
export async function readRows(connection: PostgresConnection): Promise<Facts> {
  const { rows } = await connection.query<[string, string]>(ROWS_QUERY, [], { asArray: true });
  return new Map(rows);
}

/** Lists the facts that differ. An object that only one side has takes one line. */
export function differences(found: Facts, expected: Facts): string[] {
  const lines = new Set<string>();
  for (const key of new Set([...expected.keys(), ...found.keys()])) {
    const [is, was] = [found.get(key), expected.get(key)];
    if (is === was) continue;

    const row = key.replace(/\.\w+ of /, " of ");
    if (is === undefined) lines.add(`${row} is missing`);
    else if (was === undefined) lines.add(`${row} is extra`);
    else lines.add(`${key} is ${is}, not ${was}`);
  }
  return [...lines].sort();
}

/**
 * The kinds of objects that a dump cannot represent. With the other files of this folder, it covers
 * every catalog that a `CREATE` in a database fills. Our engine has none of these.
 */
import { type Address, CATALOG, type DumpObject, type ObjectType } from "./objects.ts";
import { FIRST_USER_OID, schemaName, type Source } from "./source.ts";

const KINDS: readonly { table: string; catalog: number; schema?: string }[] = [
  { table: "pg_am", catalog: CATALOG.accessMethod },
  { table: "pg_conversion", catalog: CATALOG.conversion, schema: "connamespace" },
  { table: "pg_language", catalog: CATALOG.language },
  { table: "pg_transform", catalog: CATALOG.transform },
  { table: "pg_ts_parser", catalog: CATALOG.searchParser, schema: "prsnamespace" },
  { table: "pg_ts_template", catalog: CATALOG.searchTemplate, schema: "tmplnamespace" },
];

interface Row {
  type: ObjectType;
  address: Address | null;
  schema: string | null;
  name: string;
}

export async function readUnsupported(source: Source): Promise<DumpObject[]> {
  const parts = KINDS.map(({ table, catalog, schema }) =>
    `SELECT 'OTHER' AS type, '${catalog}/' || o.oid AS address,
        ${schema ? schemaName(schema) : "NULL::name"} AS schema,
        pg_describe_object(${catalog}, o.oid, 0) AS name
      FROM ${table} o WHERE o.oid >= ${FIRST_USER_OID}`
  );
  const rows = await source.select<Row>([
    ...parts,
    `SELECT 'OTHER', NULL, NULL,
        'dependency of ' || pg_describe_object(classid, objid, objsubid) || ' on an extension'
      FROM pg_depend WHERE deptype = 'x'`,
    `SELECT 'SUBSCRIPTION', NULL, NULL, 'subscription ' || subname FROM pg_subscription
      WHERE subdbid = (SELECT oid FROM pg_database WHERE datname = current_database())`,
    `SELECT 'SECURITY LABEL', NULL, NULL,
      'security label of ' || pg_describe_object(classoid, objoid, objsubid) FROM pg_seclabel`,
  ].join(" UNION ALL "));

  return rows.map(({ type, address, schema, name }) => ({
    type,
    name,
    schema: schema ?? undefined,
    address: address ?? undefined,
    create: "",
    problem: `the ${name}`,
  }));
}

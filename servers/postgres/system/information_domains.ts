// The domains of the information schema (PostgreSQL 15, section 37.2).
import {
  type CatalogObject,
  type Column,
  INFORMATION_SCHEMA,
  type StoredSql,
} from "../catalog/objects.ts";
import * as t from "../types/mod.ts";

/** The modifier of `varchar(3)`. */
const THREE_CHARACTERS = 7;

const DOMAIN_NAMES = new Map([
  [t.name.oid, "sql_identifier"],
  [t.int4.oid, "cardinal_number"],
  [t.timestamptz.oid, "time_stamp"],
]);

function stored(sql: string): StoredSql {
  return { sql, names: {}, columns: {}, uses: [], literals: {} };
}

/** Users' columns may store the OID. The domain's array has the next one, and its constraint the third. */
function domain(
  oid: number,
  name: string,
  base: t.Type,
  { typmod = -1, check, initial }: { typmod?: number; check?: [string, string]; initial?: string } =
    {},
): CatalogObject[] {
  const value = {
    name: "value",
    type: base.oid,
    typmod,
    collation: base === t.varchar ? "C" : undefined,
    default: initial ? stored(initial) : undefined,
  };
  const type = { kind: "domain", oid, name, schema: INFORMATION_SCHEMA, parent: 0, value } as const;
  if (!check) return [type];
  return [type, {
    kind: "constraint",
    type: "check",
    oid: oid + 2,
    name: check[0],
    schema: 0,
    parent: oid,
    expr: stored(check[1]),
    columns: [],
    valid: true,
    deferrable: false,
    deferred: false,
  }];
}

export const INFORMATION_DOMAINS: CatalogObject[] = [
  ...domain(13950, "cardinal_number", t.int4, {
    check: ["cardinal_number_domain_check", "VALUE >= 0"],
  }),
  ...domain(13953, "character_data", t.varchar),
  ...domain(13956, "sql_identifier", t.name),
  ...domain(13959, "time_stamp", t.timestamptz, { typmod: 2, initial: "CURRENT_TIMESTAMP(2)" }),
  ...domain(13962, "yes_or_no", t.varchar, {
    typmod: THREE_CHARACTERS,
    check: ["yes_or_no_check", "VALUE IN ('YES', 'NO')"],
  }),
];

/** The columns of type `yes_or_no`, among those that hold character data. */
const YES_OR_NO =
  /^(?:is_(?!generated|verified_by)\w+|\w*as_locator|cycle_option|enforced|identity_cycle|initially_deferred|new_savepoint_level|nulls_distinct|schema_level_routine|with_hierarchy)$/;

/** The columns that the helper views take from the catalogs as they are. */
const FROM_CATALOG = /^(?:oid|fdwowner|umuser|(?:nsp|rel|att)name|[a-z]+options)$/;

/** The column of a view with the domain that stands for its base type. */
export function withDomain(column: Column): Column {
  if (FROM_CATALOG.test(column.name)) return column;
  const domain = YES_OR_NO.test(column.name)
    ? "yes_or_no"
    : DOMAIN_NAMES.get(column.type) ?? "character_data";
  return { ...column, type: INFORMATION_DOMAINS.find(({ name }) => name === domain)!.oid };
}

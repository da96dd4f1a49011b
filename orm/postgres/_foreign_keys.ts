/**
 * The foreign keys of models. PostgreSQL checks them without policies, so a key between two tables
 * of tenants must include the tenant.
 *
 * @module
 */
import type { Column, ReferenceOptions } from "../column.ts";
import { DECLARED_TABLES } from "../columns/references.ts";
import { referenceSql, rowSecuritySql } from "../ddl/schema_sql.ts";
import {
  type KeyColumns,
  leads,
  missingPairs,
  type TenantPair,
  tenantPairs,
} from "../ddl/tenant_columns.ts";
import type { Dialect } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import type { TableInfo } from "../table.ts";

/** A foreign key, whether a column or its table declares it. */
interface Key {
  readonly columns: readonly Column[];
  readonly targets: readonly Column[];
  readonly options: ReferenceOptions;
}

function keysOf(info: TableInfo): Key[] {
  const ofColumns = [...info.columns.values()].flatMap((column) => {
    const { references, referenceOptions: options = {} } = column.definition;
    return references ? { columns: [column], targets: [references()], options } : [];
  });
  const ofTable = (info.options.foreignKeys ?? [])
    .map(({ columns, references, options = {} }) => ({ columns, targets: references(), options }));
  return [...ofColumns, ...ofTable];
}

function targetOf({ targets }: Key): TableInfo | undefined {
  const origin = targets[0]?.origin;
  return origin && DECLARED_TABLES.get(origin);
}

// `referenceSql()` refuses whatever is not a column.
const namesOf = (columns: Iterable<Column>) => Array.from(columns, (column) => column?.name);

function columnsOf({ columns, targets }: Key): KeyColumns {
  return { columns: namesOf(columns), targets: namesOf(targets) };
}

/** Some columns of a table as the source of a list. */
function listSource(variable: string, info: TableInfo, names: readonly string[]): string {
  const keys = new Map([...info.columns].map(([key, { name }]) => [name, key]));
  return `[${names.map((name) => `${variable}.${keys.get(name)}`).join(", ")}]`;
}

/** Says how to keep a key within a tenant. */
function remedyOf(info: TableInfo, key: Key, missing: readonly TenantPair[]): string {
  const there = targetOf(key)!;
  const { columns, targets } = columnsOf(key);
  const isKept = (_: string, at: number) => missing.every(({ target }) => target !== targets[at]);
  const from = [...missing.map(({ column }) => column), ...columns.filter(isKept)];
  const to = [...missing.map(({ target }) => target), ...targets.filter(isKept)];
  if (!targets.some(isKept)) return `Only ${from.join(", ")} names a row's own tenant`;

  const actions = Object.entries(key.options).filter(([, value]) => typeof value === "string")
    .map(([event, action]) => `${event}: "${action}"`).join(", ");
  const variable = there.columns === info.columns ? "t" : there.name;
  return `Replace it with foreignKeys: [{ columns: ${listSource("t", info, from)}, references: ` +
    `() => ${listSource(variable, there, to)}${actions && `, options: { ${actions} }`} }], and ` +
    `give ${there.name} uniques: [${listSource("t", there, to)}] unless it has that key`;
}

function refusal(info: TableInfo, key: Key, missing: readonly TenantPair[]): DatabaseError {
  return new DatabaseError(
    "bad_query",
    `The foreign key of ${info.name} (${namesOf(key.columns).join(", ")}) lets a tenant refer to ` +
      `another tenant's row of ${targetOf(key)!.name}, since PostgreSQL checks keys without ` +
      `policies. ${remedyOf(info, key, missing)}. If the key is meant to cross tenants, give it ` +
      "the option acrossTenants: true",
    { table: info.name },
  );
}

const REQUIRE_COLUMN_LIST = `DO $$ BEGIN IF current_setting('server_version_num')::int < 150000 THEN
  RAISE 'On a key with the tenant, onDelete: "set null" needs PostgreSQL 15. Remove it, and clear the column before a delete';
END IF; END $$`;

/** The statements that add a table's foreign keys. Refuses a key that crosses tenants by mistake. */
export function foreignKeySql(dialect: Dialect, info: TableInfo): string[] {
  const guarded = (table: TableInfo) => ({
    columns: namesOf(table.columns.values()),
    guards: rowSecuritySql(dialect, table),
  });

  const keys = keysOf(info);
  return keys.flatMap((key) => {
    const { columns, targets, options } = key;
    const statement = referenceSql(dialect, info, columns, targets, options);
    const there = targetOf(key);
    if (there === undefined || !info.options.policies) return statement;

    const pairs = tenantPairs(guarded(info), guarded(there));
    const parallel = keys.filter((other) => targetOf(other) === there).map(columnsOf);
    const missing = missingPairs(columnsOf(key), parallel, pairs);
    if (missing.length > 0 && !options.acrossTenants) throw refusal(info, key, missing);

    // A row that loses its target stays with its tenant.
    const tenants = pairs.filter(({ column, target }) => leads(columnsOf(key), column, target));
    const cleared = columns.filter(({ name }) => tenants.every(({ column }) => column !== name));
    const keepsTenant = options.onDelete === "set null" && tenants.length > 0;
    if (!keepsTenant) return statement;
    return [REQUIRE_COLUMN_LIST, referenceSql(dialect, info, columns, targets, options, cleared)];
  });
}

/** Triggers, rules, policies and extended statistics. */
import { joined, statements } from "../sql_text.ts";
import { addressOf, type CATALOG, type DumpObject, type Named } from "./objects.ts";
import { belongingTo, type Relation, type Relations } from "./relations.ts";
import { namedColumns, type Source } from "./source.ts";

const SWITCHES: Readonly<Record<string, string>> = {
  O: "ENABLE",
  D: "DISABLE",
  A: "ENABLE ALWAYS",
  R: "ENABLE REPLICA",
};
const COMMANDS: Readonly<Record<string, string>> = {
  r: "SELECT",
  a: "INSERT",
  w: "UPDATE",
  d: "DELETE",
};

interface OnTable {
  oid: string;
  name: string;
  table: string;
}

interface Switchable extends OnTable {
  definition: string;
  state: string;
}

interface PolicyRow extends OnTable {
  isPermissive: boolean;
  command: string;
  roles: string[];
  using: string | null;
  check: string | null;
}

/** Returns the words that put a trigger or a rule into one of the catalogs' states. */
export function switchClause(state: string): string {
  return SWITCHES[state]!;
}

/** Pairs rows with their tables, and drops those of temporary ones. */
function withTables<Row extends OnTable>(rows: Row[], relations: Relations): [Row, Relation][] {
  return rows.flatMap((row) => {
    const table = relations.get(row.table);
    return table ? [[row, table] as [Row, Relation]] : [];
  });
}

/** Returns all but the `CREATE` of an object that statements call `TYPE name ON table`. */
function describeOnTable(
  source: Source,
  catalog: keyof typeof CATALOG,
  type: "TRIGGER" | "RULE" | "POLICY",
  [{ oid, name }, table]: [OnTable, Relation],
): DumpObject {
  const address = addressOf(catalog, oid);
  const on = `${type} ${source.quote(name)} ON `;
  return {
    ...belongingTo(table),
    type,
    name: `${table.name} ${name}`,
    sortKey: `${name}\0${table.name}`,
    address,
    drop: statements(`DROP ${on}${table.qualified}`),
    comments: [{ address, sql: on + table.qualified, label: on + source.quote(table.name) }],
  };
}

function switchStatement(
  source: Source,
  type: string,
  [row, table]: [Switchable, Relation],
): string {
  const change = `${switchClause(row.state)} ${type} ${source.quote(row.name)}`;
  return `ALTER ${table.keyword} ${table.qualified} ${change}`;
}

async function readTriggers(source: Source, relations: Relations): Promise<DumpObject[]> {
  const rows = await source.userRows<Switchable & { parent: string }>(
    "pg_trigger",
    `o.oid, tgname AS name, tgrelid AS table, pg_get_triggerdef(o.oid) AS definition,
      tgenabled AS state, tgparentid AS parent`,
    "NOT tgisinternal",
  );
  const states = new Map(rows.map(({ oid, state }) => [oid, state]));

  return withTables(rows, relations).map((pair) => {
    const [{ definition, state, parent }] = pair;
    const object = describeOnTable(source, "trigger", "TRIGGER", pair);
    const change = switchStatement(source, "TRIGGER", pair);
    if (!states.has(parent)) {
      return { ...object, create: statements(definition, state !== "O" && `\n${change}`) };
    }

    // A partition gets the trigger from its parent, in the same state.
    const create = state === states.get(parent) ? undefined : statements(change);
    return { ...object, needs: [addressOf("trigger", parent)], create, drop: undefined };
  });
}

async function readRules(source: Source, relations: Relations): Promise<DumpObject[]> {
  const rows = await source.userRows<Switchable>(
    "pg_rewrite",
    `o.oid, rulename AS name, ev_class AS table, rtrim(pg_get_ruledef(o.oid), ';') AS definition,
      ev_enabled AS state`,
    "rulename <> '_RETURN'",
  );
  return withTables(rows, relations).map((pair) => {
    const [{ definition, state }] = pair;
    return {
      ...describeOnTable(source, "rule", "RULE", pair),
      create: statements(definition, state !== "O" && switchStatement(source, "RULE", pair)),
    };
  });
}

async function readPolicies(source: Source, relations: Relations): Promise<DumpObject[]> {
  const rows = await source.userRows<PolicyRow>(
    "pg_policy",
    `o.oid, polname AS name, polrelid AS table, polpermissive AS "isPermissive", polcmd AS command,
      ARRAY(SELECT rolname FROM pg_roles r WHERE r.oid = ANY (polroles) ORDER BY r.oid) AS roles,
      pg_get_expr(polqual, polrelid) AS using, pg_get_expr(polwithcheck, polrelid) AS check`,
  );
  const policies = withTables(rows, relations).map(([row, table]) => ({
    ...describeOnTable(source, "policy", "POLICY", [row, table]),
    create: statements(joined(" ", [
      `CREATE POLICY ${source.quote(row.name)} ON ${table.qualified}`,
      !row.isPermissive && "AS RESTRICTIVE",
      COMMANDS[row.command] && `FOR ${COMMANDS[row.command]}`,
      row.roles.length > 0 && `TO ${row.roles.map(source.quote).join(", ")}`,
      row.using && `USING (${row.using})`,
      row.check && `WITH CHECK (${row.check})`,
    ])),
  }));

  const secured = [...relations.values()].filter(({ hasRowSecurity }) => hasRowSecurity);
  const switches = secured.map((table): DumpObject => ({
    ...belongingTo(table),
    type: "ROW SECURITY",
    create: `ALTER TABLE ${table.qualified} ENABLE ROW LEVEL SECURITY;`,
  }));
  return [...policies, ...switches];
}

async function readStatistics(source: Source, relations: Relations): Promise<DumpObject[]> {
  type Row = Named & OnTable & { definition: string; target: number | null };
  const rows = await source.userRows<Row>(
    "pg_statistic_ext",
    `${namedColumns("stx")}, stxrelid AS table, pg_get_statisticsobjdef(o.oid) AS definition,
      nullif(stxstattarget, -1) AS target`,
  );
  return withTables(rows, relations).map(([row]) => ({
    ...source.describe("statistics", "STATISTICS", row),
    relation: row.table,
    create: statements(
      row.definition,
      row.target !== null && `ALTER STATISTICS ${source.qualify(row)} SET STATISTICS ${row.target}`,
    ),
  }));
}

export async function readTableObjects(
  source: Source,
  relations: Relations,
): Promise<DumpObject[]> {
  return [
    ...await readTriggers(source, relations),
    ...await readRules(source, relations),
    ...await readPolicies(source, relations),
    ...await readStatistics(source, relations),
  ];
}

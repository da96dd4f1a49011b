/** Brings PostgreSQL's privileges to what the models grant. Only a model's own grant is revoked. */
import type { RuleRecords } from "../text/rule_records.ts";
import { invert, keyOf, read } from "../schema_diff.ts";
import type { Database } from "../../database.ts";
import { grantSql } from "../../ddl/declared_grants.ts";
import type { GrantDescription, SchemaDescription } from "../../ddl/schema_description.ts";
import type { TableName } from "../../sql.ts";
import { qualified } from "../../sql_text/sql_tokens.ts";

const GRANT_KEY = /^grant (?<privilege>\w+) to (?<role>.*)$/s;

/** The key under which migrations record a grant among the rules of its table. */
export function grantKey({ privilege, role }: GrantDescription): string {
  return `grant ${privilege} to ${role}`;
}

function relationOf({ tables, others }: SchemaDescription, key: string): TableName | undefined {
  const view = others.get(key);
  return view?.type === "view" ? { name: view.table, schema: view.schema } : tables.get(key);
}

/** The statements that follow those of a migration, and those of its way back. */
export function diffGrants(
  recorded: RuleRecords,
  history: SchemaDescription,
  models: SchemaDescription,
  renamed: Readonly<Record<string, string>> = {},
): { up: string[]; down: string[] } {
  const wanted = models.grants ?? [];
  const oldKeys = new Map(Object.entries(invert(renamed)));
  const newKeys = new Map(Object.entries(renamed));
  const oldKeyOf = ({ table }: GrantDescription) => oldKeys.get(keyOf(table)) ?? keyOf(table);
  const granted = [...recorded].flatMap(([key, rules]) => {
    const table = relationOf(history, key);
    return [...rules].flatMap((rule) => {
      const { privilege, role } = GRANT_KEY.exec(rule)?.groups ?? {};
      return table && role !== undefined ? [{ table, role, privilege: privilege! }] : [];
    });
  });

  const isSame = (old: GrantDescription, grant: GrantDescription) =>
    keyOf(old.table) === oldKeyOf(grant) && grantKey(old) === grantKey(grant);
  const added = wanted.filter((grant) => !granted.some((old) => isSame(old, grant)));
  const removed = granted.filter((old) => !wanted.some((grant) => isSame(old, grant)));
  const on = (table: TableName | undefined, grant: GrantDescription) =>
    table === undefined ? [] : [{ ...grant, table }];

  const revoked = removed.flatMap((grant) =>
    on(relationOf(models, newKeys.get(keyOf(grant.table)) ?? keyOf(grant.table)), grant)
  );
  const takenBack = added.flatMap((grant) => on(relationOf(history, oldKeyOf(grant)), grant));
  return {
    up: [...grantSql("REVOKE", revoked), ...grantSql("GRANT", added)],
    down: [...grantSql("REVOKE", takenBack), ...grantSql("GRANT", removed)],
  };
}

const PRIVILEGES = `SELECT lower(privilege_type), coalesce(rolname::text, 'public')
  FROM pg_class c, aclexplode(coalesce(relacl, acldefault('r', relowner)))
  LEFT JOIN pg_roles r ON r.oid = grantee WHERE c.oid = to_regclass($1)`;

/** The statements that give the privileges which a database lacks. */
export async function missingGrants(
  db: Database,
  grants: readonly GrantDescription[],
): Promise<string[]> {
  const missing: GrantDescription[] = [];
  for (const [table, wanted] of Map.groupBy(grants, (grant) => qualified(grant.table))) {
    const rows = await db.exclusive((connection) => read(connection, PRIVILEGES, table));
    missing.push(
      ...wanted.filter((grant) =>
        !rows.some(([privilege, role]) => privilege === grant.privilege && role === grant.role)
      ),
    );
  }
  return grantSql("GRANT", missing);
}

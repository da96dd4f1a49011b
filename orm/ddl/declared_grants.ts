/** The privileges that models grant on PostgreSQL. */
import { qualified, quote } from "../sql_text/sql_tokens.ts";
import type { TableName } from "../sql.ts";
import type { TableInfo } from "../table.ts";
import type { GrantDescription } from "./schema_description.ts";

/** The grants of a table or a view, one for each role and privilege. */
export function declaredGrants({ name, options, view }: TableInfo): GrantDescription[] {
  const table = { name, schema: options.schema };
  return Object.entries(view?.options?.grants ?? options.grants ?? {}).flatMap((
    [role, privileges],
  ) => [...new Set(privileges)].map((privilege) => ({ table, role, privilege })));
}

/** The statements that give or take privileges, one for each table and role. */
export function grantSql(verb: "GRANT" | "REVOKE", grants: readonly GrantDescription[]): string[] {
  const clauseOf = (table: TableName, role: string) =>
    `ON ${qualified(table)} ${verb === "GRANT" ? "TO" : "FROM"} ${quote(role)}`;
  const groups = Map.groupBy(grants, ({ table, role }) => clauseOf(table, role));
  return Array.from(groups, ([clause, group]) => {
    const privileges = group.map(({ privilege }) => privilege.toUpperCase());
    return `${verb} ${privileges.join(", ")} ${clause}`;
  });
}

import { checkOptions, either, oneOf } from "../_internal/options.ts";
import { guarding } from "./base/options.ts";
import { DatabaseError } from "./errors.ts";
import { MAX_NAME_BYTES, nameBytes } from "./ddl/schema_sql.ts";
import { identifier, join, raw, type Sql, sql } from "./sql.ts";
import { conditionOf, holdsByNothing } from "./expressions/condition_checks.ts";
import { VIEW_BUILDER } from "./statements/view_builder.ts";
import { infoOf, makeTable, type Policy, type TableBase } from "./table.ts";
import type { ViewBuilder } from "./view.ts";

/**
 * The condition of a policy. A function gets a builder for subqueries, and is called only when the
 * table is created or compared, so it may use tables that are declared later.
 *
 * @category Tables and columns
 */
export type PolicyCondition = Sql | ((builder: ViewBuilder) => Sql);

/**
 * Options of {@linkcode policy}.
 *
 * @category Tables and columns
 */
export interface PolicyOptions {
  /**
   * A row must pass at least one permissive policy, and every restrictive one.
   *
   * @default {"permissive"}
   */
  as?: "permissive" | "restrictive";
  /** The command that it applies to. @default {"all"} */
  for?: "all" | "select" | "insert" | "update" | "delete";
  /** The roles that it applies to. Migrations do not create them. @default {"public"} */
  to?: string | readonly string[];
  /** The existing rows that a command can see. An `insert` policy has none. @default {none} */
  using?: PolicyCondition;
  /** The rows that an insert or an update may write. @default {the same as `using`} */
  withCheck?: PolicyCondition;
}

const RULES = {
  as: oneOf("permissive", "restrictive"),
  for: oneOf("all", "select", "insert", "update", "delete"),
  to: either("string", "strings"),
  using: "any",
  withCheck: "any",
} as const;

/** Says why PostgreSQL would refuse a policy, or why it would not guard anything. */
function faultOf(name: string, options: PolicyOptions): string | undefined {
  const { for: command, to, using, withCheck } = options;
  if (typeof name !== "string" || name === "" || nameBytes(name) > MAX_NAME_BYTES) {
    return `its name must have 1 to ${MAX_NAME_BYTES} bytes`;
  }
  if (to?.length === 0) return "it names no role";
  if (using === undefined && withCheck === undefined) return "it needs using or withCheck";
  if (command === "insert" && using !== undefined) return "an insert takes only withCheck";
  if ((command === "select" || command === "delete") && withCheck !== undefined) {
    return `a ${command} takes only using`;
  }
  return undefined;
}

function resolve(name: string, given: PolicyCondition): Sql {
  const condition = conditionOf(
    typeof given === "function" ? given(VIEW_BUILDER) : given,
    `The policy ${name}`,
  );
  if (!holdsByNothing(condition)) return condition;
  throw new DatabaseError(
    "bad_query",
    `The policy ${name} has an empty condition. To allow every row, write sql\`true\``,
  );
}

/**
 * Declares a policy of PostgreSQL's row-level security, for the option `policies` of a table. A
 * table with a policy has row-level security turned on.
 *
 * @throws {DatabaseError} With code `bad_query` if it has no condition, an empty one, or one that
 * its command does not take.
 *
 * @example
 * ```ts
 * import { assertStringIncludes } from "@std/assert";
 * import { matchesSetting, open, policy, table, text } from "@groundwork/std/orm";
 * import { pushSchema } from "@groundwork/std/orm/migrations";
 *
 * const tickets = table("tickets", { tenant: text().notNull() }, (t) => ({
 *   policies: [policy("own", { using: matchesSetting(t.tenant, "app.tenant") })],
 * }));
 *
 * await using db = open("engine::memory:");
 * const statements = await pushSchema(db, [tickets]);
 * assertStringIncludes(statements.join("\n"), "CREATE POLICY own ON tickets");
 * ```
 *
 * @category Tables and columns
 */
export function policy(name: string, options: PolicyOptions): Policy {
  const guards = guarding(...Object.keys(RULES));
  const checked = checkOptions(`the policy ${name}`, options ?? {}, RULES, guards);
  const fault = faultOf(name, checked);
  if (fault !== undefined) {
    throw new DatabaseError("bad_query", `Cannot declare the policy ${name}: ${fault}`);
  }

  const { as = "permissive", for: command = "all", to = "public", using, withCheck } = checked;
  for (const given of [using, withCheck]) {
    if (given !== undefined && typeof given !== "function") resolve(name, given);
  }

  const roles = join([to].flat().map((role) => identifier(role)));
  const clauses = () =>
    join([
      sql`AS ${raw(as.toUpperCase())} FOR ${raw(command.toUpperCase())} TO ${roles}`,
      ...using === undefined ? [] : [sql`USING (${resolve(name, using)})`],
      ...withCheck === undefined ? [] : [sql`WITH CHECK (${resolve(name, withCheck)})`],
    ], " ");
  return { name, clauses };
}

/**
 * Lets SQLite create models without their row-level security, policies and view options, which it
 * cannot enforce and otherwise refuses. Every query there then sees every row. On PostgreSQL the
 * models keep their guards.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { allowUnguarded, memory, table, text } from "@groundwork/std/orm";
 *
 * const tickets = table("tickets", { tenant: text() }, () => ({ rowSecurity: true }));
 * await using db = memory();
 * await db.createTables(...allowUnguarded([tickets]));
 * assertEquals(await db.hasTable(tickets), true);
 * ```
 *
 * @category Tables and columns
 */
export function allowUnguarded(models: Iterable<TableBase>): TableBase[] {
  return Array.from(models, (model) => makeTable({ ...infoOf(model), allowsUnguarded: true }));
}

/**
 * The tables of jobs, in format 2. Times are epoch milliseconds.
 *
 * `groundwork_jobs` has a row for each job. Its `wake_at` is the time at which the state ends by
 * itself: a delay is over, a lease runs out, or a finished job is removed. Only a job that is `ready`
 * is in the index that workers take from, so neither delayed jobs nor those of other names are read.
 *
 * `groundwork_job_types` has a row for each name. Its lock guards the name's limits, and it holds the
 * time at which the name's schedule last fired.
 *
 * Each row states its format, and a check holds its table to the formats that it can have. Format 2
 * only adds columns that have a default, so code for format 1 goes on working with these tables.
 */
import { checkOptions, either } from "../../_internal/options.ts";
import { guarding } from "../base/options.ts";
import { integer, text, uuid } from "../column.ts";
import { currentSetting } from "../current_setting.ts";
import { DatabaseError } from "../errors.ts";
import { emptyMarkOf } from "../execution/actor.ts";
import { desc } from "../expressions/order.ts";
import { policy } from "../policy.ts";
import { raw, type Sql, sql } from "../sql.ts";
import { quoteText } from "../sql_text/sql_tokens.ts";
import { table, type TableBase, type TableOptions } from "../table.ts";

/** The version of the tables. */
export const FORMAT = 2;

/** The condition of the index of keys. */
export const HOLDS_KEY =
  `"key" IS NOT NULL AND state <> 'failed' AND state <> 'cancelled' AND state <> 'cancelling'`;

/**
 * Options of {@linkcode jobTables}. `tenantRole` and `tenantSetting` each turn on row-level
 * security for the jobs, which needs PostgreSQL. A tenant then reads, queues and changes only jobs that run with its own role and its
 * own value of the setting.
 *
 * @category Start here
 */
export interface JobTablesOptions {
  /**
   * The schema that holds the tables. Give the `JobQueue` the same.
   *
   * @default {the connection's schema}
   */
  schema?: string;
  /**
   * The roles that tenants take with `actAs()`. They get `SELECT`, `INSERT` and `UPDATE` on the jobs.
   *
   * @default {tenants keep the login's role}
   */
  tenantRole?: string | readonly string[];
  /**
   * The setting that names the tenant, such as `app.tenant`. A handle that gives it an empty value
   * reaches no job.
   *
   * @default {each role is one tenant}
   */
  tenantSetting?: string;
}

type Guards = Pick<TableOptions, "policies" | "forceRowSecurity" | "grants">;

const RULES = {
  schema: "string",
  tenantRole: either("string", "strings"),
  tenantSetting: "string",
} as const;

/** A condition that is written in the same way for both databases. */
function portable(condition: string): Sql {
  return raw(condition).reads("dynamic");
}

function guardsOf(roles: readonly string[], setting: string | undefined, tenant: Sql): Guards {
  const isLogin = raw(
    ["current_user = session_user", ...roles.map((role) => `current_user <> ${quoteText(role)}`)]
      .join(" AND "),
  );
  const isWorker = sql`${isLogin} AND ${tenant} = ''`;
  const isOwn = sql`("role" = current_user OR ("role" = '' AND ${isLogin})) AND tenant = ${tenant}`;
  const runsAsOwn = setting === undefined
    ? isOwn
    : sql`${isOwn} AND coalesce(settings::jsonb ->> ${raw(quoteText(setting))}, '') = tenant`;
  // Without this, a handle whose tenant is empty would pass for a worker.
  const unlessEmpty = (condition: Sql): Sql =>
    setting === undefined
      ? condition
      : sql`${currentSetting(emptyMarkOf(setting))} IS NULL AND (${condition})`;

  return {
    policies: [
      policy("own_jobs", {
        using: unlessEmpty(sql`(${isWorker}) OR (${isOwn})`),
        withCheck: unlessEmpty(sql`(${isWorker}) OR (${runsAsOwn})`),
      }),
    ],
    ...roles.length === 0 && { forceRowSecurity: true },
    grants: Object.fromEntries(roles.map((role) => [role, ["select", "insert", "update"]])),
  };
}

/**
 * Returns the models of the two tables that jobs need. Export both beside your own models, and the
 * next migration creates them.
 *
 * @throws {DatabaseError} With code `bad_query` for an option that is unknown, empty or `undefined`.
 *
 * @example
 * ```ts
 * import { jobTables } from "@groundwork/std/orm/jobs";
 *
 * export const [jobRows, jobTypes] = jobTables();
 * ```
 *
 * @category Start here
 */
export function jobTables(options: JobTablesOptions = {}): [jobs: TableBase, types: TableBase] {
  const guards = guarding(...Object.keys(RULES));
  const { schema, tenantRole, tenantSetting } = checkOptions("jobTables()", options, RULES, guards);
  if (tenantRole?.length === 0) {
    throw new DatabaseError("bad_query", 'Cannot use jobTables(): "tenantRole" names no role');
  }
  const roles = [tenantRole ?? []].flat();
  const setting = tenantSetting?.toLowerCase();
  const hasTenants = roles.length > 0 || setting !== undefined;
  const tenant = setting === undefined
    ? sql<string>`''`
    : sql<string>`coalesce(${currentSetting(setting)}, '')`;

  const place = schema === undefined ? {} : { schema };
  const hasFormat = portable(`format >= 1 AND format <= ${FORMAT}`);

  const jobs = table("groundwork_jobs", {
    id: uuid().primaryKey(),
    format: integer().notNull(),
    priority: integer().notNull(),
    run_at: integer().notNull(),
    wake_at: integer(),
    /** The attempts that have thrown. */
    failures: integer().notNull().default(0),
    /** The leases that have run out. */
    crashes: integer().notNull().default(0),
    /** Workers of format 1 claim only jobs that have 0 or 1 here, so 2 keeps them away. */
    is_suspect: integer().notNull().default(0),
    bypasses_policies: integer().notNull().default(0),
    /** The fencing token of the claim that holds the job. */
    lease: uuid(),
    name: text().notNull(),
    state: text().notNull(),
    key: text(),
    /** Empty for the login's own. */
    role: text().notNull().default(""),
    tenant: text().notNull().default(setting === undefined ? "" : tenant),
    /** A JSON object of texts. */
    settings: text().notNull().default("{}"),
    /** W3C's `traceparent`, a space and `tracestate`. */
    trace: text(),
    /** JSON. */
    input: text(),
    /** Texts that each end with U+001E. */
    errors: text().notNull().default(""),
    /** Only code for format 1 uses it. */
    shape: text(),
    /** JSON: the places of the input's dates and `bigint`s. See `_input_json.ts`. */
    types: text(),
    /** The lowest `version` of a definition that may run the job. */
    version: integer().notNull().default(0),
    group: text().notNull().default(""),
    /** 1 for a job whose key a replacement took while it ran. */
    is_replaced: integer().notNull().default(0),
    /** The lease under which the job has started by itself, after several crashes. */
    sole_lease: uuid(),
    /** For a schedule: its expression, a space and its time zone. */
    cron: text(),
    /** For a schedule: the job that it queued last. */
    last_job: uuid(),
  }, (t) => ({
    ...place,
    checks: { groundwork_jobs_format: hasFormat },
    indexes: [
      {
        name: "groundwork_jobs_due",
        columns: [t.name, desc(t.priority), t.run_at, t.id],
        where: portable("state = 'ready'"),
      },
      {
        name: "groundwork_jobs_wake",
        columns: [t.state, t.wake_at],
        where: portable("wake_at IS NOT NULL"),
      },
      {
        name: "groundwork_jobs_key",
        unique: true,
        // Unless the tenant is declared, any setting may be what tells tenants apart.
        columns: [t.name, t.key, t.role, hasTenants ? t.tenant : t.settings],
        where: portable(HOLDS_KEY),
      },
    ],
    ...hasTenants && guardsOf(roles, setting, tenant),
  }));

  const types = table("groundwork_job_types", {
    name: text().primaryKey(),
    format: integer().notNull(),
    schedule: text().notNull(),
    fired_at: integer().notNull(),
    last_job: uuid(),
    is_paused: integer().notNull().default(0),
    /** JSON: the recent starts that count towards a rate. See `_rates.ts`. */
    starts: text().notNull().default("{}"),
  }, () => ({ ...place, checks: { groundwork_job_types_format: hasFormat } }));

  return [jobs, types];
}

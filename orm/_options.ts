import { checkOptions, integer, oneOf, type OptionPolicy } from "../_internal/options.ts";
import { BAD_QUERY, DEADLINE_RULES, guarding } from "./base/options.ts";

/** The policy of everything that can be opened read-only. */
export const GUARDS_READ_ONLY: OptionPolicy = guarding("readOnly");

const ISOLATION = oneOf("read committed", "repeatable read", "serializable");

/** The rules of the options that a database has whatever its driver. */
export const DATABASE_RULES = {
  log: "log",
  slowMs: "nonNegative",
  checkStoredValues: "boolean",
  timeoutMs: "nonNegative",
  waitTimeoutMs: integer(0),
  isolation: ISOLATION,
  retries: "nonNegative",
} as const;

/** The rules of the options of SQLite's drivers. */
export const SQLITE_RULES = {
  readOnly: "boolean",
  create: "boolean",
  busyTimeoutMs: integer(0),
  waitTimeoutMs: integer(0),
  foreignKeys: "boolean",
  functions: "object",
} as const;

/** The rules of the options of `sqlite()`, which `open()` takes too. */
export const SQLITE_DATABASE_RULES = { ...SQLITE_RULES, ...DATABASE_RULES, workers: integer(0) };

/** The rules of the options of `postgres()`, which `open()` takes too. */
export const POSTGRES_DATABASE_RULES = {
  ...DATABASE_RULES,
  readOnly: "boolean",
  maxConnections: integer(1),
  prepare: "boolean",
  postgres: "object",
} as const;

/** The rules of a foreign key's options. The words of its actions are checked when they become SQL. */
export const REFERENCE_RULES = {
  onDelete: "string",
  onUpdate: "string",
  acrossTenants: "boolean",
} as const;

/** The rules of the options of a transaction or a savepoint. */
export const TRANSACTION_RULES = {
  isolation: ISOLATION,
  readOnly: "boolean",
  retries: "nonNegative",
  acquireSignal: "signal",
  ...DEADLINE_RULES,
} as const;

const STREAM_RULES = { batchRows: integer(1), ...DEADLINE_RULES } as const;
/** How many rows a stream reads at a time. */
const STREAM_BATCH_ROWS = 256;

/** Checks the options of a stream, and fills in the size of a batch. */
export function withBatchRows(
  options: { batchRows?: number; signal?: AbortSignal; timeoutMs?: number },
): { batchRows: number; signal?: AbortSignal; timeoutMs?: number } {
  const checked = checkOptions("stream()", options, STREAM_RULES, BAD_QUERY);
  return { ...checked, batchRows: checked.batchRows ?? STREAM_BATCH_ROWS };
}

import type { Backoff } from "../../_internal/backoff.ts";
import { systemClock } from "../../_internal/time.ts";
import type { BasicConnection } from "./basic_connection.ts";
import { ConnectError, PostgresError } from "./errors.ts";
import { DatabaseError } from "../errors.ts";
import { placeOf } from "./_transport.ts";
import type { ConnectionOptions, TargetSessionAttributes } from "./options.ts";

/** The pauses between attempts to restore a connection that was lost. */
export const RECONNECT_BACKOFF: Backoff = { baseMs: 100, maxMs: 10_000, jitter: 0 };

/** The server is starting up, shutting down or recovering: another may serve (libpq does so from 14). */
const CANNOT_CONNECT_NOW = "57P03";

/** For a server that does not report these settings (before 14, or a pooler before it). */
const STATE = "SELECT pg_catalog.pg_is_in_recovery(), " +
  "pg_catalog.current_setting('transaction_read_only') = 'on'";

function reportedState(
  { parameters }: BasicConnection,
): { standby: boolean; readOnly: boolean } | undefined {
  const standby = parameters.get("in_hot_standby");
  const readOnly = parameters.get("default_transaction_read_only");
  if (standby === undefined || readOnly === undefined) return undefined;
  return { standby: standby === "on", readOnly: standby === "on" || readOnly === "on" };
}

/** Whether a server has reported, since the login, a role other than the one that it was chosen for. */
export function hasChangedRole(
  connection: BasicConnection,
  wanted: TargetSessionAttributes | undefined,
): boolean {
  if (wanted === undefined) return false;
  const state = reportedState(connection);
  return state !== undefined && !fits(state, wanted);
}

/** What a server lets its sessions do. */
async function stateOf(
  connection: BasicConnection,
  connectTimeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<{ standby: boolean; readOnly: boolean }> {
  const reported = reportedState(connection);
  if (reported !== undefined) return reported;
  const timer = systemClock.after(connectTimeoutMs || Infinity, () => connection.destroy());
  try {
    const { rows } = await connection.query<unknown[]>(STATE, [], {
      asArray: true,
      prepare: false,
      ...(signal && { signal }),
    });
    const [inRecovery, cannotWrite] = rows[0]!;
    return { standby: inRecovery === true, readOnly: inRecovery === true || cannotWrite === true };
  } finally {
    timer.cancel();
  }
}

function fits(
  { standby, readOnly }: { standby: boolean; readOnly: boolean },
  wanted: TargetSessionAttributes,
): boolean {
  switch (wanted) {
    case "read-write":
      return !readOnly;
    case "read-only":
      return readOnly;
    case "primary":
      return !standby;
    case "standby":
      return standby;
    default:
      return true;
  }
}

/** Whether another server may be better: this one cannot be reached, or cannot serve now. */
function isWorthAnother(error: unknown): error is DatabaseError {
  if (error instanceof PostgresError) return error.sqlState === CANNOT_CONNECT_NOW;
  return error instanceof DatabaseError && error.code === "connection";
}

function shuffled<T>(items: readonly T[]): T[] {
  const left = [...items];
  return items.flatMap(() => left.splice(Math.floor(Math.random() * left.length), 1));
}

/** Options of one server alone. */
type OneServer = Omit<ConnectionOptions, "hosts">;

/**
 * Connects to the first server that will do, as libpq does (PostgreSQL 15, section 34.1.1.3). For
 * `prefer-standby` it goes through them a second time, and then takes any.
 */
export async function connectToFirst<Connection extends BasicConnection>(
  options: ConnectionOptions,
  connect: (options: OneServer) => Promise<Connection>,
  signal?: AbortSignal,
): Promise<Connection> {
  const { hosts = [], host, port, targetSessionAttributes: wanted = "any", ...rest } = options;
  const places = hosts.length > 0
    ? (options.shuffleHosts ? shuffled(hosts) : hosts)
    : [{ ...(host !== undefined && { host }), ...(port !== undefined && { port }) }];
  const { connectTimeoutMs = 10_000 } = options;
  let errors: DatabaseError[] = [];
  const passes = wanted === "prefer-standby" ? ["standby", "any"] as const : [wanted];
  for (const pass of passes) {
    errors = [];
    for (const place of places) {
      let connection: Connection | undefined;
      try {
        const one = { ...rest, ...place };
        connection = await connect(one);
        if (pass === "any") return connection;
        if (fits(await stateOf(connection, connectTimeoutMs, signal), pass)) return connection;
        await connection.close();
        errors.push(new ConnectError(`Cannot use ${placeOf(one)}: its session is not ${pass}`));
      } catch (error) {
        connection?.destroy();
        if (!isWorthAnother(error)) throw error;
        errors.push(error);
      }
    }
  }
  if (errors.length === 1) throw errors[0]!;
  const reasons = errors.map(({ message }) => message).join("; ");
  throw new ConnectError(`Cannot connect to any of ${errors.length} servers: ${reasons}`, {
    cause: new AggregateError(errors),
  });
}

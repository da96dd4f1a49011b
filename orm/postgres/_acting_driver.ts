/**
 * The driver of `db.actAs()`. Each statement brings its role and settings along, also within a
 * transaction, so that neither a rollback to a savepoint nor a `COMMIT` by hand can lose them.
 */
import { outsideTrace } from "../../_internal/trace/active_trace.ts";
import { warnOnce } from "../../_internal/warn_once.ts";
import type { DriverValue } from "../dialect.ts";
import type {
  Actor,
  Driver,
  DriverConnection,
  DriverQueryOptions,
  DriverResult,
  StreamQueryOptions,
} from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import { allowEarlyBegin, beginsEarly } from "../execution/shortcuts.ts";
import type { CompiledQuery } from "../sql.ts";
import { effectsOf, tokenize } from "../wire/effects.ts";
import { IDENTITY, type Identity, identityOf } from "../wire/preamble.ts";
import { isControl } from "../wire/script_settings.ts";
import { standsAlone } from "../wire/session_commands.ts";
import type { LeasedConnection, PoolDriver } from "./pool_driver.ts";

/** A program may take its roles from its input, so their number has a limit. */
const MAX_CHECKED_ROLES = 1_000;

/** Returns the current role, and why policies do not apply to it, if they do not. */
const FIND_BYPASS = "SELECT rolname, CASE WHEN rolsuper THEN 'is a superuser' " +
  "WHEN rolbypassrls THEN 'has BYPASSRLS' " +
  "ELSE (SELECT 'owns ' || min(relname::text) || ', which lacks FORCE ROW LEVEL SECURITY' " +
  "FROM pg_catalog.pg_class WHERE relrowsecurity AND NOT relforcerowsecurity " +
  "AND pg_has_role(relowner, 'USAGE')) END FROM pg_catalog.pg_roles WHERE rolname = current_user";

const noop = (): void => {};

/** Whether a statement steers its transaction. It needs no role, and must work after a failure. */
function steers(text: string): boolean {
  const [step] = effectsOf(text).steps;
  if (step !== "inert") return step === undefined || isControl(step);

  const [words] = tokenize(text);
  return ["savepoint", "release", "rollback"].includes(words![0]!);
}

/** Splits a script into runs of statements that steer the transaction, and runs of the others. */
function splitScript(script: string): string[] {
  const ends: number[] = [];
  const statements = [...tokenize(script, ends)];
  const runs: string[] = [];
  let previous: boolean | undefined;

  for (const at of statements.keys()) {
    const text = script.slice(ends[at - 1], ends[at]);
    const isSteering = steers(text);
    runs.push(isSteering === previous ? runs.pop() + text : text);
    previous = isSteering;
  }
  return runs;
}

/** A session whose statements run with an identity. */
class ActingConnection implements DriverConnection {
  static {
    allowEarlyBegin(this.prototype);
  }

  readonly isShared: boolean;
  readonly processId: number;
  readonly #inner: LeasedConnection;
  readonly #identity: Identity;

  constructor(inner: LeasedConnection, identity: Identity) {
    this.isShared = inner.isShared;
    this.processId = inner.processId;
    this.#inner = inner;
    this.#identity = identity;
  }

  execute(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    if (steers(query.text)) return this.#inner.execute(query, options);

    const run = () => this.#inner.execute(query, withIdentity(options, this.#identity));
    return standsAlone(query.text) ? this.#inTransaction(run, options.signal) : run();
  }

  /** Runs the only statement of a lease. */
  executeLast(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    const result = this.execute(query, options);
    return standsAlone(query.text) ? result : this.#inner.connection.asLast(result);
  }

  stream(
    query: CompiledQuery,
    options: StreamQueryOptions,
  ): AsyncIterableIterator<DriverValue[][]> {
    refuseToStream(query);
    return this.#inner.stream(query, withIdentity(options, this.#identity));
  }

  /** A script takes no parameters, so a statement of its transaction brings the identity. */
  async script(script: string, signal?: AbortSignal, isLast = false): Promise<void> {
    const { text, values: parameters } = this.#identity;
    const runs = splitScript(script);

    for (const [at, statements] of runs.entries()) {
      const endsLease = isLast && at === runs.length - 1;
      const run = async () => {
        await this.#inner.execute({ text, parameters }, { wide: false, signal });
        await this.#inner.script(statements, signal);
      };
      if (steers(statements)) await this.#inner.script(statements, signal, endsLease);
      else await this.#inTransaction(run, signal, endsLease);
    }
  }

  transact<T>(begin: string, signal: AbortSignal | undefined, run: () => Promise<T>): Promise<T> {
    if (beginsEarly(this.#inner)) return this.#inner.transact(begin, signal, run);
    return this.script(begin, signal).then(run);
  }

  /** Within a transaction, a procedure cannot commit and then go on as the login. */
  async #inTransaction<T>(run: () => Promise<T>, signal?: AbortSignal, isLast = true): Promise<T> {
    if (this.#inner.connection.transactionStatus !== "idle") return await run();

    await this.#inner.script("BEGIN", signal);
    try {
      const result = await run();
      await this.#inner.script("COMMIT", signal, isLast);
      return result;
    } catch (error) {
      // After an abort, the release rolls back.
      await this.#inner.script("ROLLBACK", signal, isLast).catch(noop);
      throw error;
    }
  }

  async openAnother(): Promise<DriverConnection> {
    return new ActingConnection(await this.#inner.openAnother(), this.#identity);
  }

  restoreSetting(name: string, value: string): Promise<void> {
    return this.#inner.restoreSetting(name, value);
  }

  useForMaintenance(): void {
    this.#inner.useForMaintenance();
  }

  release(): void {
    this.#inner.release();
  }
}

function withIdentity<Options>(options: Options, identity: Identity): Options {
  return { ...options, [IDENTITY]: identity };
}

function refuseToStream({ text }: CompiledQuery): void {
  if (!standsAlone(text)) return;
  throw new DatabaseError("bad_query", "Cannot stream this statement with actAs(): use query()");
}

/** Warns if policies do not apply to a session's role. Its next statement need not wait for this. */
async function warnOfBypass(session: DriverConnection): Promise<void> {
  const { rows } = await session.execute({ text: FIND_BYPASS, parameters: [] }, { wide: false });
  const [role, reason] = rows[0]!;
  if (reason === null) return;

  warnOnce("GROUNDWORK_BYPASSES_POLICIES")(
    `The role ${role} ${reason}, so it bypasses row-level security: give actAs() another role`,
  );
}

/** Returns a driver on the same pool whose statements run as an actor. */
export function actingDriver(
  driver: PoolDriver,
  actor: Actor,
): Driver {
  const { role = "", checkedRoles } = actor;
  const identity = identityOf(actor);
  const needsCheck = () => !checkedRoles.has(role) && checkedRoles.size < MAX_CHECKED_ROLES;

  async function acquire(signal?: AbortSignal): Promise<ActingConnection> {
    const session = new ActingConnection(await driver.acquire(signal), identity);
    if (needsCheck()) {
      checkedRoles.add(role);
      // A role that cannot be taken fails the caller's own statement too.
      outsideTrace(() => warnOfBypass(session)).catch(noop);
    }
    return session;
  }

  async function executeAlone(query: CompiledQuery, options: DriverQueryOptions) {
    driver.checkScript?.(query.text);
    const session = await acquire(options.signal);
    try {
      return await session.executeLast(query, options);
    } finally {
      session.release();
    }
  }

  return {
    dialect: driver.dialect,
    acquire,
    checkScript: (text) => driver.checkScript?.(text),
    execute(query, options) {
      if (needsCheck() || standsAlone(query.text)) return executeAlone(query, options);
      return driver.execute(query, withIdentity(options, identity));
    },
    async *stream(query, options) {
      driver.checkScript?.(query.text);
      const session = await acquire(options.signal);
      try {
        yield* session.stream(query, options);
      } finally {
        session.release();
      }
    },
    close: () => driver.close(),
  };
}

/**
 * The driver of `db.actAs()`. Each statement brings its role and settings along, also within a
 * transaction, so that neither a rollback to a savepoint nor a `COMMIT` by hand can lose them.
 */
import { outsideTrace } from "../../_internal/trace/active_trace.ts";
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
import { isControl, isEnd } from "../wire/script_settings.ts";
import { assignedSettings, standsAlone } from "../wire/session_commands.ts";
import { setLocal, takesNoSnapshot } from "../wire/set_local.ts";
import { needsCheck, refuseBypass } from "./_bypass_check.ts";
import type { LeasedConnection, PoolDriver } from "./pool_driver.ts";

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
  readonly #actor: Actor;
  readonly #identity: Identity;

  constructor(inner: LeasedConnection, actor: Actor, identity: Identity) {
    this.isShared = inner.isShared;
    this.processId = inner.processId;
    this.#inner = inner;
    this.#actor = actor;
    this.#identity = identity;
  }

  execute(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    if (steers(query.text)) return this.#inner.execute(query, options);
    if (!effectsOf(query.text).isPlain || takesNoSnapshot(query.text)) {
      return this.#executeCommand(query, options);
    }
    return this.#inner.execute(query, withIdentity(options, this.#identity));
  }

  /** Runs a statement that may change settings, or must find the snapshot still open. */
  async #executeCommand(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    this.#refuseOverride(query.text, query.parameters);
    if (this.#isInTransaction && takesNoSnapshot(query.text)) {
      // Both are queued at once, so that no other statement of the caller's comes between them.
      const identified = this.#setLocal(options.signal);
      return (await Promise.all([identified, this.#inner.execute(query, options)]))[1];
    }

    const run = () => this.#inner.execute(query, withIdentity(options, this.#identity));
    return await (standsAlone(query.text) ? this.#inTransaction(run, options.signal) : run());
  }

  get #isInTransaction(): boolean {
    return this.#inner.connection.transactionStatus !== "idle";
  }

  /** Takes on the identity without a query. Its values are in the text, so that gets no span. */
  #setLocal(signal: AbortSignal | undefined): Promise<void> {
    const { role, settings } = this.#actor;
    const commands = setLocal(role === undefined ? settings : [...settings, ["role", role]]);
    return outsideTrace(() => this.#inner.script(commands.join(""), signal));
  }

  /** Refuses a change of the identity, which the next statement would undo. */
  #refuseOverride(text: string, parameters?: readonly unknown[]): void {
    const { role, settings } = this.#actor;
    const name = assignedSettings(text, parameters)
      .find((name) => name === "role" ? role !== undefined : settings.has(name));
    if (name === undefined) return;

    throw new DatabaseError(
      "bad_query",
      `Cannot change ${name} on a handle that sets it for each statement: ` +
        "make another handle with actAs()",
      { query: text },
    );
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
      const [nextStep] = effectsOf(runs[at + 1] ?? "").steps;
      const endsTransaction = !this.#isInTransaction || (nextStep !== undefined && isEnd(nextStep));
      if (!endsTransaction) this.#refuseOverride(statements);

      const run = async () => {
        if (takesNoSnapshot(statements)) await this.#setLocal(signal);
        else await this.#inner.execute({ text, parameters }, { wide: false, signal });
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
    if (this.#isInTransaction) return await run();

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
    return new ActingConnection(await this.#inner.openAnother(), this.#actor, this.#identity);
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

/** Returns a driver on the same pool whose statements run as an actor. */
export function actingDriver(
  driver: PoolDriver,
  actor: Actor,
): Driver {
  const identity = identityOf(actor);

  async function acquire(signal?: AbortSignal): Promise<ActingConnection> {
    const session = new ActingConnection(await driver.acquire(signal), actor, identity);
    if (!needsCheck(actor)) return session;

    try {
      await refuseBypass(actor, (query) => session.execute(query, { wide: false, signal }));
      return session;
    } catch (error) {
      session.release();
      throw error;
    }
  }

  async function executeChecked(query: CompiledQuery, options: DriverQueryOptions) {
    const how = withIdentity({ wide: false, replica: true, signal: options.signal }, identity);
    await refuseBypass(actor, (check) => driver.execute(check, how));
    return await driver.execute(query, withIdentity(options, identity));
  }

  async function executeAlone(query: CompiledQuery, options: DriverQueryOptions) {
    driver.checkScript?.(query.text);
    const session = await acquire(options.signal);
    try {
      return await session.execute(query, options);
    } finally {
      session.release();
    }
  }

  return {
    dialect: driver.dialect,
    acquire,
    checkScript: (text) => driver.checkScript?.(text),
    execute(query, options) {
      if (standsAlone(query.text)) return executeAlone(query, options);
      if (needsCheck(actor)) return executeChecked(query, options);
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

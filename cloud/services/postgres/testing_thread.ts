/** The thread of `startPostgres()`. */
import { AsyncLocalStorage } from "node:async_hooks";
import type { Duplex } from "node:stream";
import { workerData } from "node:worker_threads";
import { type Clock, systemClock } from "../../../_internal/time.ts";
import { Engine } from "../../../orm/engine/mod.ts";
import type { Backend } from "../../testing/backend.ts";
import { migrate } from "./_migrations.ts";
import { PostgresSession, type SessionHost } from "./_testing_session.ts";
import { runThread } from "../../testing/thread.ts";
import { DEFAULT_NAME, POSTGRES, type PostgresSetup } from "./definition.ts";

const setup: PostgresSetup = workerData;
const { user = DEFAULT_NAME, database = user } = setup;
const isNamed = (setup.user ?? setup.database) !== undefined;

/** An engine's forks share its clock, so that clock asks which server the running session belongs to. */
const activeClock = new AsyncLocalStorage<Clock>();
const current = () => activeClock.getStore() ?? systemClock;
const SHARED_CLOCK: Clock = {
  now: () => current().now(),
  monotonic: () => current().monotonic(),
  after: (delayMs, run) => current().after(delayMs, inContext(current(), run)),
  every: (intervalMs, run) => current().every(intervalMs, inContext(current(), run)),
};

function inContext(clock: Clock, run: () => void): () => void {
  return () => activeClock.run(clock, run);
}

class PostgresBackend implements Backend<Engine>, SessionHost {
  readonly sessions = new Set<PostgresSession>();
  readonly #clock: Clock;
  #engine: Engine;
  isReadOnly = false;

  constructor(template: Engine, clock: Clock) {
    this.#engine = template.fork();
    this.#clock = clock;
  }

  openSocket(): Duplex {
    return activeClock.run(this.#clock, () => this.#engine.socket());
  }

  connect(): Promise<Duplex> {
    return Promise.resolve(new PostgresSession(this));
  }

  afterMigrations(): void {
    this.#engine.separateDatabases();
  }

  capture(): Promise<Engine> {
    return Promise.resolve(this.#engine.fork());
  }

  async restore(template: Engine): Promise<void> {
    const old = this.#engine;
    this.#engine = template.fork();
    for (const session of this.sessions) session.reattach();
    await Promise.all([...this.sessions].map((session) => session.ready));
    await old.close();
  }

  setReadOnly(isReadOnly: boolean): Promise<void> {
    this.isReadOnly = isReadOnly;
    for (const session of this.sessions) session.followReadOnly();
    return Promise.resolve();
  }

  close(): Promise<void> {
    return this.#engine.close();
  }
}

await runThread<Engine>(POSTGRES, {
  async initialData() {
    const names = isNamed ? { user, database } : {};
    const engine = await Engine.open(undefined, { ...names, clock: SHARED_CLOCK });
    // Tools connect to it to create and drop other databases.
    if (database !== DEFAULT_NAME) await engine.query(`CREATE DATABASE ${DEFAULT_NAME}`);
    if (typeof setup.migrations === "string") await migrate(engine, setup.migrations);
    if (isNamed || (setup.migrations !== true && !setup.prepare)) engine.separateDatabases();
    return engine;
  },
  start: (template, clock) => Promise.resolve(new PostgresBackend(template, clock)),
});

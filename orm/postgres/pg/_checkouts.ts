/** Hands out clients, and emits the events of `pg`'s pool. */
import type { EventEmitter } from "node:events";
import { DatabaseError } from "../../errors.ts";
import { callListener } from "../../wire/call_listener.ts";
import type { PostgresConnection } from "../../wire/connection.ts";
import type { PostgresPool } from "../../wire/pool.ts";
import type { AdapterContext } from "./_adapter_context.ts";
import { Client } from "./_client.ts";
import { toPgError } from "./_query.ts";

/** A connection as the listeners know it. */
interface Session {
  /** The client that stands for it; none after the pool has reset the session. */
  client: Client | undefined;
  isCheckedOut: boolean;
  /** Whether the program has asked for its end. */
  isDiscarded: boolean;
}

/** The clients of one adapter. */
export class Checkouts {
  readonly #pool: PostgresPool;
  readonly #events: EventEmitter;
  readonly #context: AdapterContext;
  readonly #sessions = new WeakMap<PostgresConnection, Session>();

  constructor(pool: PostgresPool, events: EventEmitter, context: AdapterContext) {
    this.#pool = pool;
    this.#events = events;
    this.#context = context;
  }

  /** Waits for a connection, and returns its client. */
  async take(): Promise<Client> {
    const lease = await this.#pool.acquire().catch((error) => {
      throw toPgError(error, this.#context.pg);
    });
    const { connection } = lease;
    const session = this.#sessions.get(connection) ?? this.#watch(connection);

    // A client outlives its release only for the sake of what a listener has set up on it. Otherwise
    // a late query or a second release() could reach the next caller's connection.
    const isNew = session.client === undefined;
    if (isNew || this.#events.listenerCount("connect") === 0) {
      session.client = new Client(this.#context);
    }
    const client = session.client!;
    session.isCheckedOut = true;
    client.checkOut(lease, (cause) => this.#released(connection, session, cause));

    try {
      if (isNew) this.#events.emit("connect", client);
      this.#events.emit("acquire", client);
    } catch (error) {
      client.release(true);
      throw error;
    }
    return client;
  }

  #released(connection: PostgresConnection, session: Session, cause: unknown): void {
    const { client } = session;
    session.isCheckedOut = false;
    session.isDiscarded = Boolean(cause);
    // The pool is about to undo what a listener of `connect` may have set, so that must run again.
    const isReset = !connection.closed && !cause && (connection.touched || connection.pending > 0);
    if (isReset) session.client = undefined;

    this.#events.emit("release", cause, client);
    if (isReset) this.#events.emit("remove", client);
  }

  #watch(connection: PostgresConnection): Session {
    const session: Session = { client: undefined, isCheckedOut: false, isDiscarded: false };
    this.#sessions.set(connection, session);
    connection.ended.then(() =>
      callListener("of asPgPool()", () => this.#ended(connection, session))
    );
    return session;
  }

  #ended({ lost }: PostgresConnection, { client, isCheckedOut, isDiscarded }: Session): void {
    if (client === undefined) return;

    const isClosed = lost instanceof DatabaseError && lost.code === "closed";
    if (lost !== undefined && !isClosed && !isDiscarded) {
      const error = toPgError(lost, this.#context.pg);
      // Without a listener, `pg` would end the process. The pool simply opens another connection.
      if (client.listenerCount("error") > 0) client.emit("error", error);
      if (!isCheckedOut && this.#events.listenerCount("error") > 0) {
        this.#events.emit("error", error, client);
      }
    }
    client.emit("end");
    this.#events.emit("remove", client);
  }
}

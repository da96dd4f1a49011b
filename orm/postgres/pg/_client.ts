import { EventEmitter } from "node:events";
import { quote } from "../../sql_text/sql_tokens.ts";
import { DatabaseError } from "../../errors.ts";
import { callListener } from "../../wire/call_listener.ts";
import type { PoolLease } from "../../wire/pool_lease.ts";
import type { AdapterContext } from "./_adapter_context.ts";
import { defaultParser } from "./_parsers.ts";
import { queryOf, refuseCallback, refuseWaitless, runQuery } from "./_query.ts";
import { PgCursor } from "./pg_cursor.ts";

type Parser = (text: string) => unknown;

const UNSUPPORTED_EVENTS: Readonly<Record<string, string>> = {
  notice: "give the PostgresPool the option onNotice",
  drain: "await the queries",
};

/** A client of `pg`'s pool. It reaches a connection only while it is checked out. */
export class Client extends EventEmitter {
  readonly #context: AdapterContext;
  readonly #parsers = new Map<number, Parser>();
  #checkout: { lease: PoolLease; onRelease(cause: unknown): void } | undefined;

  constructor(context: AdapterContext) {
    super();
    this.#context = context;
    this.on("newListener", (event) => {
      if (!Object.hasOwn(UNSUPPORTED_EVENTS, event)) return;
      context.warn(`the event ${event}`, UNSUPPORTED_EVENTS[event]!);
    });
  }

  /** Gives it a connection until its release. */
  checkOut(lease: PoolLease, onRelease: (cause: unknown) => void): void {
    this.#checkout = { lease, onRelease };
    lease.connection.onNotification = (notification) => this.emit("notification", notification);
  }

  #lease(): PoolLease {
    if (this.#checkout !== undefined) return this.#checkout.lease;
    throw new DatabaseError("closed", "The connection was given back to its pool");
  }

  get processID(): number | undefined {
    return this.#checkout?.lease.connection.processId;
  }

  get user(): string | undefined {
    return this.#checkout?.lease.connection.parameters.get("session_authorization");
  }

  get database(): undefined {
    this.#context.warn("client.database", "run SELECT current_database()");
    return undefined;
  }

  // Callers take these two off the client.
  readonly query = (...args: unknown[]): unknown => {
    if (args[0] instanceof PgCursor) return args[0].start(this.#lease(), this.#context.pg, this);
    refuseWaitless(args);

    const result = this.#run(args);
    const { callback } = Object(args[0]);
    if (typeof callback === "function") {
      const call = (...outcome: unknown[]) => callListener("callback", () => callback(...outcome));
      result.then((value) => call(null, value), call);
    }
    return result;
  };

  readonly release = (cause?: unknown): void => {
    const checkout = this.#checkout;
    if (checkout === undefined) {
      return this.#context.warn("an error for a second release()", "release each client once");
    }

    const { lease, onRelease } = checkout;
    this.#checkout = undefined;
    lease.connection.onNotification = undefined;
    try {
      onRelease(cause);
    } finally {
      if (cause) lease.connection.destroy();
      // The pool closes a connection that it cannot clean, so this never rejects.
      lease.release();
    }
  };

  async #run(args: readonly unknown[]): Promise<unknown> {
    const query = queryOf(args, this.#context);
    return await runQuery(this.#lease(), { ...query, types: query.types ?? this }, this.#context);
  }

  connect(...args: unknown[]): Promise<never> {
    refuseCallback(args);
    return Promise.reject(new DatabaseError("bad_query", "The client is connected already"));
  }

  escapeIdentifier(name: string): string {
    return quote(name);
  }

  escapeLiteral(text: unknown): string {
    if (typeof text !== "string") return "''";
    const literal = `'${text.replaceAll(/['\\]/g, "$&$&")}'`;
    // This form means the same under either value of standard_conforming_strings.
    return text.includes("\\") ? ` E${literal}` : literal;
  }

  getTypeParser(oid: number): Parser {
    return this.#parsers.get(oid) ?? this.#context.pg?.types.getTypeParser(oid, "text") ??
      defaultParser(oid);
  }

  setTypeParser(oid: number, format: string | Parser, parser?: Parser): void {
    if (typeof format === "function") this.#parsers.set(oid, format);
    else if (format === "text") this.#parsers.set(oid, parser!);
    else this.#context.warn("binary results", "values are read from their text");
  }
}

// The connections that a session has opened with `dblink`, and the statements that it sends over them.
import {
  type Notification,
  type PostgresConnection,
  PostgresError,
} from "../../../../orm/postgres/mod.ts";
import { SqlError } from "../../sql_error.ts";
import type { Task } from "../../state/wait.ts";
import { decodeText } from "../../syntax/lexer.ts";
import type { SystemContext } from "../context.ts";
import { cannotConnect, connect } from "./connecting.ts";

/** The result of one remote statement. One that returns no rows has no `width`. */
export interface Reply {
  tag: string;
  width: number | undefined;
  rows: (string | null)[][];
}

/** The results of a script, or its failure. */
type Outcome = (Reply | Error)[];

/** The name under which the unnamed connection is kept. */
const UNNAMED = undefined;
const MAX_KEPT_NOTIFICATIONS = 100_000;
const COUNTED_COMMANDS = /^(?:SELECT|UPDATE|DELETE|MERGE|COPY|FETCH|MOVE)$/;

class Link {
  /** The cursors that are open in a transaction which `dblink_open()` began. */
  cursorCount = 0;
  /** What `dblink_send_query()` has sent and `dblink_get_result()` has not taken. */
  pending: Promise<Outcome> | undefined;
  isBusy = false;
  lastError: Error | undefined;
  readonly notifications: Notification[] = [];

  constructor(readonly connection: PostgresConnection, readonly name?: string) {
    connection.onNotification = (notification) => {
      if (this.notifications.push(notification) > MAX_KEPT_NOTIFICATIONS) {
        this.notifications.shift();
      }
    };
  }

  /** It never rejects. */
  async send(sql: string): Promise<Outcome> {
    this.isBusy = true;
    this.lastError = undefined;
    try {
      const results = await this.connection.script(sql, { format: "raw", asArray: true });
      return results.map(({ command, rowCount, fields, rows }) => ({
        tag: command === "INSERT"
          ? `INSERT 0 ${rowCount}`
          : COUNTED_COMMANDS.test(command)
          ? `${command} ${rowCount}`
          : command,
        width: fields.length > 0 || command === "SELECT" ? fields.length : undefined,
        rows: (rows as unknown as (Uint8Array | null)[][]).map((row) =>
          row.map((bytes) => bytes && decodeText(bytes))
        ),
      }));
    } catch (error) {
      return [this.lastError = error as Error];
    } finally {
      this.isBusy = false;
    }
  }
}

export class Links implements Disposable {
  readonly #open = new Map<string | undefined, Link>();

  constructor(readonly backend: SystemContext) {}

  get names(): string[] {
    return [...this.#open.keys()].filter((name) => name !== UNNAMED);
  }

  [Symbol.dispose](): void {
    for (const { connection } of this.#open.values()) connection.destroy();
    this.#open.clear();
  }

  get(name: string | undefined): Link {
    const link = this.#open.get(name);
    if (link) return link;
    throw new SqlError("08003", `connection ${name === UNNAMED ? "" : `"${name}" `}not available`);
  }

  *connect(name: string | undefined, target: string, isTrusted: boolean): Task {
    if (name !== UNNAMED && this.#open.has(name)) {
      throw new SqlError("42710", "duplicate connection name");
    }
    const link = new Link(yield* this.#dial(target, isTrusted), name);
    this.#open.get(name)?.connection.destroy();
    this.#open.set(name, link);
  }

  *disconnect(name: string | undefined): Task {
    const { connection, isBusy } = this.get(name);
    this.#open.delete(name);
    if (isBusy) connection.destroy();
    else yield* this.backend.wait(connection.close());
  }

  /** Runs statements on an open connection, or else on one to `target` that is made for them. */
  *runAt(
    target: string | undefined,
    sql: string,
    action: string,
    fails: boolean,
  ): Task<Reply | undefined> {
    if (target === UNNAMED || this.#open.has(target)) {
      return yield* this.run(this.get(target), sql, action, fails);
    }
    const link = new Link(yield* this.#dial(target, this.backend.names.rights.role.superuser));
    try {
      const reply = yield* this.run(link, sql, action, fails);
      yield* this.backend.wait(link.connection.close());
      return reply;
    } finally {
      link.connection.destroy();
    }
  }

  /** The result of the last statement. Unless it `fails`, an error becomes a notice, and there is no result. */
  *run(link: Link, sql: string, action: string, fails: boolean): Task<Reply | undefined> {
    link.pending = undefined;
    const outcome = yield* this.#await(link, link.send(sql));
    return this.#replyOf(
      link,
      outcome.at(-1) ?? { tag: "", width: undefined, rows: [] },
      action,
      fails,
    );
  }

  /** The next result of what was sent without waiting. */
  *nextResult(link: Link, fails: boolean): Task<Reply | undefined> {
    const next = link.pending && (yield* this.#await(link, link.pending)).shift();
    if (next) return this.#replyOf(link, next, "executing query", fails);
    link.pending = undefined;
  }

  *#await(link: Link, outcome: Promise<Outcome>): Task<Outcome> {
    try {
      return yield* this.backend.wait(outcome);
    } catch (error) {
      // The local statement was interrupted, and nobody is left to hear whether the remote one stops.
      link.connection.cancel().catch(() => {});
      throw error;
    }
  }

  *#dial(target: string, isTrusted: boolean): Task<PostgresConnection> {
    const attempt = new AbortController();
    const connecting = connect(this.backend, target, isTrusted, attempt.signal);
    try {
      return yield* this.backend.wait(connecting);
    } catch (error) {
      attempt.abort();
      connecting.then((connection) => connection.destroy(), () => {});
      throw error instanceof SqlError ? error : cannotConnect((error as Error).message);
    }
  }

  #replyOf(
    { name }: Link,
    result: Reply | Error,
    action: string,
    fails: boolean,
  ): Reply | undefined {
    if (!(result instanceof Error)) return result;
    const remote = result instanceof PostgresError ? result.fields : undefined;
    const place = name === UNNAMED
      ? "unnamed dblink connection"
      : `dblink connection named "${name}"`;
    const where = [remote?.where ?? [], `while ${action} on ${place}`].flat().join("\n");
    const report = [remote?.sqlState ?? "08006", remote?.message ?? result.message, {
      detail: remote?.detail,
      hint: remote?.hint,
      where,
    }] as const;
    if (fails) throw new SqlError(...report);
    this.backend.notice("NOTICE", ...report);
  }
}

// The functions of the extension `dblink` (PostgreSQL 15, appendix F.12). This is loaded at the first call.
import { parseValue } from "../../analyzer/coercion.ts";
import { primaryKeyOf } from "../../commands/constraints.ts";
import type { CallSite } from "../../functions/mod.ts";
import { PostgresError } from "../../../../orm/postgres/mod.ts";
import { SqlError } from "../../sql_error.ts";
import type { Task } from "../../state/wait.ts";
import { type Field, SqlArray, SqlRow, type Value } from "../../types/mod.ts";
import type { SystemContext } from "../context.ts";
import { Links, type Reply } from "./links.ts";
import { KeyedTable, readableTable } from "./statements.ts";

/** One call. `texts` are its arguments of type `text`, of which an optional first one names the connection. */
class DblinkCall {
  readonly #backend: SystemContext;
  readonly #links: Links;
  readonly #texts: string[];
  /** The argument `fail_on_error`. */
  readonly #fails: boolean;

  constructor(readonly site: CallSite, readonly args: Value[]) {
    this.#backend = site.context as SystemContext;
    this.#links = (this.#backend.links ??= new Links(this.#backend)) as Links;
    this.#texts = args.filter((arg) => typeof arg === "string");
    this.#fails = args.at(-1) !== false;
  }

  *run(name: string): Task<Value | Value[]> {
    const links = this.#links;
    const [first, last] = [this.#texts[0]!, this.#texts.at(-1)!];
    switch (name) {
      case "dblink_connect":
      case "dblink_connect_u": {
        const { rights } = this.#backend.names;
        // Only superusers may call the unrestricted form, until they grant it.
        const isTrusted = rights.role.superuser || name.endsWith("_u");
        yield* links.connect(this.#connection(1), last, isTrusted);
        return "OK";
      }
      case "dblink_disconnect":
        yield* links.disconnect(this.#connection(0));
        return "OK";
      case "dblink":
        return this.#rows(
          yield* links.runAt(this.#connection(1), last, "executing query", this.#fails),
        );
      case "dblink_exec":
        return yield* this.#execute(last);
      case "dblink_open":
        return yield* this.#openCursor(this.#texts.at(-2)!, last);
      case "dblink_fetch":
        return yield* this.#fetch(last, this.args[this.#texts.length] as number);
      case "dblink_close":
        return yield* this.#closeCursor(last);
      case "dblink_send_query":
        return this.#send(first, last);
      case "dblink_get_result":
        return this.#rows(yield* links.nextResult(links.get(first), this.#fails));
      case "dblink_cancel_query":
        yield* this.#backend.wait(links.get(first).connection.cancel());
        return "OK";
      default:
        return this.#inspect(name);
    }
  }

  /** The functions that send nothing. */
  #inspect(name: string): Value | Value[] {
    const [backend, links, fields] = [this.#backend, this.#links, this.site.result.fields!];
    const first = this.#texts[0]!;
    switch (name) {
      case "dblink_is_busy":
        return Number(links.get(first).isBusy);
      case "dblink_get_connections":
        return links.names.length > 0 ? new SqlArray(links.names) : null;
      case "dblink_current_query":
        return backend.query;
      case "dblink_error_message": {
        const error = links.get(first).lastError;
        if (!(error instanceof PostgresError)) return error?.message ?? "OK";
        return `${error.fields.severity}:  ${error.fields.message}`;
      }
      case "dblink_get_notify":
        return links.get(this.#connection(0)).notifications.splice(0).map((one) =>
          new SqlRow(fields, [one.channel, one.processId, one.payload])
        );
      case "dblink_get_pkey": {
        const table = readableTable(backend, first);
        return (primaryKeyOf(backend, table)?.columns ?? []).map((column, i) =>
          new SqlRow(fields, [i + 1, table.columns[column]!.name])
        );
      }
    }

    const [, numbers, count, source, target] = this.args as [
      string,
      SqlArray,
      number,
      SqlArray,
      SqlArray,
    ];
    const table = new KeyedTable(backend, first, numbers, count);
    return table[name.slice("dblink_build_sql_".length) as "insert" | "update" | "delete"](
      source,
      target,
    );
  }

  /** The connection's name or string, if there is a text before the `count` that the function needs. */
  #connection(count: number): string | undefined {
    return this.#texts.length > count ? this.#texts[0] : undefined;
  }

  #rows(reply: Reply | undefined): SqlRow[] {
    const fields: readonly Field[] | undefined = this.site.result.fields;
    if (!fields) {
      throw new SqlError(
        "0A000",
        "function returning record called in context that cannot accept type record",
      );
    }
    if (!reply) return [];
    if ((reply.width ?? 1) !== fields.length) {
      throw new SqlError(
        "42804",
        "remote query result rowtype does not match the specified FROM clause rowtype",
      );
    }
    return (reply.width === undefined ? [[reply.tag]] : reply.rows).map((texts) =>
      new SqlRow(
        fields,
        fields.map(({ type, typmod }, i) => parseValue(this.#backend, type, texts[i]!, typmod)),
      )
    );
  }

  *#execute(sql: string): Task<string> {
    const reply = yield* this.#links.runAt(
      this.#connection(1),
      sql,
      "executing command",
      this.#fails,
    );
    if (reply?.width === undefined) return reply?.tag ?? "ERROR";
    throw new SqlError("2F003", "statement returning results not allowed");
  }

  #send(name: string, sql: string): number {
    const link = this.#links.get(name);
    if (link.pending) {
      this.#backend.notice(
        "NOTICE",
        "00000",
        "could not send query: another command is already in progress",
      );
      return 0;
    }
    link.pending = link.send(sql);
    return 1;
  }

  /** A cursor needs a transaction. One that is begun for it ends with the last such cursor. */
  *#openCursor(cursor: string, sql: string): Task<string> {
    const link = this.#links.get(this.#connection(2));
    const action = `opening cursor "${cursor}"`;
    if (link.connection.transactionStatus === "idle") {
      yield* this.#links.run(link, "BEGIN", action, true);
      link.cursorCount = 1;
    } else if (link.cursorCount > 0) link.cursorCount++;
    const reply = yield* this.#links.run(
      link,
      `DECLARE ${cursor} CURSOR FOR ${sql}`,
      action,
      this.#fails,
    );
    return reply ? "OK" : "ERROR";
  }

  *#fetch(cursor: string, count: number): Task<SqlRow[]> {
    const link = this.#links.get(this.#connection(1));
    const action = `fetching from cursor "${cursor}"`;
    return this.#rows(
      yield* this.#links.run(link, `FETCH ${count} FROM ${cursor}`, action, this.#fails),
    );
  }

  *#closeCursor(cursor: string): Task<string> {
    const link = this.#links.get(this.#connection(1));
    const action = `closing cursor "${cursor}"`;
    if (!(yield* this.#links.run(link, `CLOSE ${cursor}`, action, this.#fails))) return "ERROR";
    if (link.cursorCount > 0 && --link.cursorCount === 0) {
      yield* this.#links.run(link, "COMMIT", action, true);
    }
    return "OK";
  }
}

export function call(name: string, site: CallSite, args: Value[]): Task<Value | Value[]> {
  (site.context as SystemContext).replayLog.noteUnrepeatable();
  return new DblinkCall(site, args).run(name);
}

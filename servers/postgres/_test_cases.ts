/**
 * The steps of the engine's recorded cases. An answer has the columns, rows, notices, errors and tags that the
 * server sends.
 *
 * ```text
 * select 1 as a            A statement, or several.
 * = abs(-1), sign(2)       Follows SELECT. The answer has no line of columns, and ` ; ` between the others.
 * = 1, 2.5 -- binary        The same in the binary format.
 * ? drop table t           Runs in a transaction that is rolled back.
 * select x -- where        An error of this statement shows its position.
 * select x -- fields       One of this shows its routine, schema, table and type.
 * select f() -- inner      One of this shows its context, and the statement within a routine.
 * select x -- context      One of this shows its context.
 * copy t from stdin <<< "1\n"      The data of COPY, as a string of JSON.
 * @b select 1              Runs in the session `b`.
 * @b& lock t               Starts, and must wait for a lock. A later `@b` alone gives its answer.
 * % P "" "select 1" 0h | S         Messages of the protocol; see `encodeMessage()` of `_test_client.ts`.
 * ```
 *
 * @module
 */
import type { Duplex } from "node:stream";
import { delay } from "@std/async";
import type { Session } from "../../_internal/testing/recorded_cases.ts";
import { Client } from "./_test_client.ts";

/** The name of the database in which cases run. */
export const DATABASE = "cases";

const STEP = /^(?:@(?<session>\w+))?(?<mode>[&?%=]?) ?(?<sql>.*)/s;

/** An engine, or a PostgreSQL. */
export interface Server extends AsyncDisposable {
  socket(): Duplex;
}

/** Returns the answer to a select list on one line. */
async function select(client: Client, list: string): Promise<string> {
  if (list.endsWith("-- binary")) {
    const lines = await client.query(`declare c binary cursor for select ${list}\n; fetch c`);
    return lines.findLast((line) => line !== "FETCH 1")!;
  }

  const lines = await client.query(`select ${list}`);
  // Only notices come before the columns, and an error has none.
  const columnsAt = lines.findIndex((line) => line.startsWith("("));
  return lines.filter((_, at) => at !== columnsAt).join(" ; ");
}

/** Runs the steps of a case on a server, which its disposal closes. */
export class SqlSession implements Session {
  readonly #server: Server;
  readonly #clients = new Map<string, Client>();
  /** The answers to come of the sessions that wait for a lock. */
  readonly #waiting = new Map<string, Promise<string[]>>();

  constructor(server: Server) {
    this.#server = server;
  }

  async run(input: string): Promise<string> {
    return (await this.#linesOf(input)).join("\n");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients.values()) client.close();
    await this.#server[Symbol.asyncDispose]();
  }

  async #linesOf(input: string): Promise<string[]> {
    const { session = "", mode, sql = "" } = STEP.exec(input)!.groups!;
    const client = await this.#clientOf(session);
    if (mode === "%") return await client.send(sql);
    if (mode === "=") return [await select(client, sql)];
    if (mode === "&") return await this.#untilWaiting(session, client.query(sql));
    if (sql === "") {
      return await this.#waiting.get(session)!.finally(() => this.#waiting.delete(session));
    }
    if (mode === "") return await client.query(sql);

    await client.query("begin");
    const answer = await client.query(sql);
    await client.query("rollback");
    return answer;
  }

  async #clientOf(session: string): Promise<Client> {
    if (!this.#clients.has(session)) {
      this.#clients.set(session, await Client.start(this.#server.socket(), DATABASE));
    }
    return this.#clients.get(session)!;
  }

  async #untilWaiting(session: string, answer: Promise<string[]>): Promise<string[]> {
    let isAnswered = false;
    answer.then(() => isAnswered = true);
    this.#waiting.set(session, answer);

    const observer = await this.#clientOf("observer");
    while (!isAnswered) {
      const [, count] = await observer.query("select count(*) from pg_locks where not granted");
      if (Number(count) >= this.#waiting.size) return [];
      await delay(1);
    }
    return ["It did not wait"];
  }
}

import { dial } from "../../_internal/net/dial.ts";
import { checkOptions } from "../../_internal/options.ts";
import { activeSpan } from "../../_internal/trace/active_trace.ts";
import { checkDeadline, type DeadlineOptions } from "../base/deadline.ts";
import { BAD_QUERY } from "../base/options.ts";
import { DatabaseError } from "../errors.ts";
import { OWN_SCRIPTS } from "./_early_begin.ts";
import { ensureSettings } from "./local_settings.ts";
import { type Operation, type QueryResult, Settle } from "./operations.ts";
import type { Field } from "./rows.ts";
import { BatchOperation, type BatchQuery } from "./_batch.ts";
import { bindCallbacks, CONNECTION_CALLBACKS } from "./call_listener.ts";
import { CopyBothOperation, CopyOutOperation } from "./_streams.ts";
import { connectToFirst } from "./hosts.ts";
import { checkQuery, type ConnectionOptions, optionsOf, QUERY_RULES } from "./options.ts";
import { catalogOf } from "./codecs.ts";
import { TypeRegistry } from "./types.ts";
import { type Login, logIn } from "./login.ts";
import { BasicConnection, type QueryOptions } from "./basic_connection.ts";
import { type CopyIn, startCopyIn } from "./copy_in.ts";

export type { BatchQuery, CopyIn, Field, QueryOptions, QueryResult };
export type { CursorOptions, Notification } from "./basic_connection.ts";

/**
 * A COPY in both directions that has been started.
 *
 * @category Drivers
 */
export interface CopyBoth {
  /** The server's messages, one in each chunk. */
  readonly readable: ReadableStream<Uint8Array<ArrayBuffer>>;
  /** Sends one message. */
  send(message: Uint8Array): void;
  /** Ends the copy. */
  finish(): void;
}

/**
 * One session with a server. Queries run in the order in which they are made; those made in one tick
 * are sent in one write, each with a Sync of its own: an error rejects that query alone.
 *
 * @example Needs a server
 * ```ts ignore
 * import { PostgresConnection } from "@groundwork/std/orm/postgres";
 *
 * await using connection = await PostgresConnection.connect("postgres://ada@127.0.0.1/app");
 * const { rows } = await connection.query("SELECT id, name FROM users WHERE age > $1", [30]);
 * ```
 *
 * @see {@linkcode PostgresPool} for an example.
 *
 * @category Drivers
 */
export class PostgresConnection extends BasicConnection {
  /** The types. */
  readonly types: TypeRegistry;
  readonly #login: Login;

  private constructor(login: Login) {
    const types = login.options.types ?? new TypeRegistry();
    super(login, catalogOf(types));
    this.types = types;
    this.#login = login;
    OWN_SCRIPTS.add(OWN_SCRIPT);
  }

  /**
   * Connects and logs in; where there are several servers, to the first suitable one.
   *
   * @throws {ConnectError} If the server cannot be reached or trusted, or asks for a login method
   * that the options refuse.
   * @throws {PostgresError} If the server refuses the login.
   * @throws {DatabaseError} With code `aborted` if the signal ended it.
   */
  static async connect(
    target: string | URL | ConnectionOptions,
    options: {
      /** Cancels the operation. @default {none} */
      signal?: AbortSignal;
    } = {},
  ): Promise<PostgresConnection> {
    const { signal } = checkOptions("connect()", options, { signal: "signal" }, BAD_QUERY);
    const connect = async (server: ConnectionOptions) =>
      ensureSettings(new PostgresConnection(await logIn(server, signal, dial)), server, signal);
    const servers = bindCallbacks(optionsOf(target), CONNECTION_CALLBACKS);
    return await connectToFirst(servers, connect, signal);
  }

  /** Whether the bytes are encrypted. */
  get encrypted(): boolean {
    return this.#login.transport.encrypted;
  }

  /** Whether SCRAM was bound to the TLS channel. */
  get channelBound(): boolean {
    return this.#login.session.channelBound;
  }

  /**
   * Runs several statements in one round trip. Outside a transaction they take effect atomically;
   * the first error ends them.
   *
   * @throws {PostgresError} If the server refuses one; its `query` says which.
   */
  batch(
    queries: readonly BatchQuery[],
    options: Omit<QueryOptions, "prepare"> = {},
  ): Promise<QueryResult[]> {
    if (queries.length === 0) return Promise.resolve([]);
    const results = new Promise<QueryResult<unknown>[]>((resolve, reject) => {
      options = checkOptions("batch()", options, QUERY_RULES, BAD_QUERY);
      const settle = new Settle(resolve, reject);
      for (const { text, parameters } of queries) checkQuery(text, parameters);
      const operation = new BatchOperation(queries, this.settingsOf(options), settle);
      this.enqueueWithDeadline(operation, options, reject);
    }) as Promise<QueryResult[]>;
    if (activeSpan() === undefined) return results;
    return this.traced(queries.map((query) => query?.text).join("; "), results);
  }

  /**
   * Asks the server which parameters a statement has and which columns it gives, without running it.
   *
   * @throws {PostgresError} If the server refuses it.
   */
  async describe(text: string): Promise<{ parameters: number[]; fields: Field[] }> {
    const { parameters = [], fields = [] } = await this.describeStatement(text, {});
    return { parameters: [...parameters], fields: [...fields] };
  }

  /**
   * Starts `COPY … FROM STDIN`: write the data to `writable` in the format that the statement says,
   * and close it, or abort it to copy nothing. Other queries wait until then.
   */
  copyIn(text: string, options?: DeadlineOptions): CopyIn {
    return startCopyIn(this, text, checkDeadline("copyIn()", options));
  }

  /**
   * Runs `COPY … TO STDOUT` and reads the data, as fast as the caller does, in chunks that end
   * anywhere. Other queries wait until the end; cancelling the stream cancels the statement.
   */
  copyOut(text: string, options?: DeadlineOptions): ReadableStream<Uint8Array<ArrayBuffer>> {
    const deadline = { timeoutMs: 0, ...checkDeadline("copyOut()", options) };
    let operation!: CopyOutOperation;
    const copied = new Promise<number>((resolve, reject) => {
      const cancel = (ended: Operation) => this.withdraw(ended);
      operation = new CopyOutOperation(text, cancel, new Settle(resolve, reject));
      operation.cancellable = true;
      this.enqueueWithDeadline(operation, deadline, (error) => operation.fail(error));
    });
    this.traced(text, copied).catch(() => {});
    return operation.readable;
  }

  /** Runs `START_REPLICATION` on a replication connection; {@linkcode subscribe} is built on it. */
  copyBoth(text: string): Promise<CopyBoth> {
    return new Promise((resolve, reject) => {
      const refuse = () =>
        reject(new DatabaseError("bad_query", "The statement does not start replication"));
      const operation: CopyBothOperation = new CopyBothOperation(
        text,
        () => resolve(operation),
        new Settle<number>(refuse, reject),
      );
      this.enqueue(operation, undefined, reject);
    });
  }
}

/** Read before a program can patch it. A static block would keep the class in every bundle. */
const OWN_SCRIPT = /* @__PURE__ */ (() => PostgresConnection.prototype.script)();

/** A session in PostgreSQL's simple query protocol, in which every value is text. */
import { Buffer } from "node:buffer";
import { LOCAL_SECRET_PARAMETER } from "../../../servers/common/postgres_settings.ts";
import {
  bytesOf,
  MessageReader,
  readPassword,
  readServerFields,
  startSession,
} from "../../../orm/wire/internal.ts";
import {
  ConnectError,
  PostgresError,
  ProtocolError,
  type ServerFields,
} from "../../../orm/postgres/mod.ts";
import { connect, type Process, type Socket } from "../_process.ts";
import { encode } from "../_text.ts";
import { Interrupted } from "../errors.ts";
import type { Endpoint } from "../guest.ts";
import { type Login, LoginError, loginOfEnvironment, mergeLogins } from "./login.ts";
import { formatMessage } from "./messages.ts";
import { connectWithTls } from "./tls.ts";

const DEFAULT_PORT = "5432";
const SOCKET_FOLDER = "/var/run/postgresql";
const HEADER_BYTES = 5;
const READ_BYTES = 65_536;
/** The bytes of a column's description between its name and its type, and after that. */
const COLUMN_BYTES = { beforeType: 6, afterType: 8 };
const CANCEL_REQUEST_CODE = 80_877_102;
const NO_PASSWORD = { sqlState: "28P01", message: "fe_sendauth: no password supplied" };

export interface Column {
  readonly name: string;
  readonly typeId: number;
}

export type Row = (string | null)[];

export interface Result {
  /** Missing for a command that returns no rows. */
  readonly columns?: readonly Column[] | undefined;
  readonly rows: readonly Row[];
  /** Such as `INSERT 0 1`. */
  readonly tag: string;
}

/** Receives all that a query produces, in its order. */
export interface Receiver {
  result?(result: Result): void | Promise<void>;
  notice?(fields: ServerFields): void | Promise<void>;
  notification?(channel: string, payload: string, processId: number): void;
  /** Yields the data of `COPY … FROM STDIN`. */
  copyIn?(): AsyncIterable<Uint8Array>;
  copyOutBegins?(): void;
  copyOut?(bytes: Uint8Array): void | Promise<void>;
}

/** The message has the server's last error, if it has sent one. */
export class ConnectionLost extends Error {
  override readonly name = "ConnectionLost";
}

/** Where a login leads. */
export interface Target {
  readonly login: Login & { readonly user: string; readonly dbname: string; readonly port: string };
  /** A host's name, or the folder of the Unix socket. */
  readonly host: string;
  readonly isSocket: boolean;
  readonly endpoint: Endpoint | undefined;
}

/** Completes a login with the environment and the defaults. */
export function targetOf({ env, user, guest }: Process, given: Login): Target {
  const named = mergeLogins({ user, port: DEFAULT_PORT }, loginOfEnvironment(env), given);
  const login = { dbname: named.user, ...named } as Target["login"];
  if (!/^\d+$/.test(login.port)) {
    throw new LoginError(`invalid integer value "${login.port}" for connection option "port"`);
  }
  const host = login.hostaddr ?? login.host ?? SOCKET_FOLDER;
  const isSocket = host.startsWith("/");
  return {
    login,
    host,
    isSocket,
    endpoint: guest.resolve(isSocket ? undefined : host, Number(login.port)),
  };
}

function failure(
  { host, isSocket, login }: Target,
  reason: string,
  fields?: LoginError["fields"],
): LoginError {
  const address = host === "localhost" ? " (127.0.0.1)" : "";
  const place = isSocket
    ? `on socket "${host}/.s.PGSQL.${login.port}"`
    : `at "${host}"${address}, port ${login.port}`;
  return new LoginError(`connection to server ${place} failed: ${reason}`, fields);
}

/** Looks in this machine's `.pgpass`. As in libpq, a file that cannot be used is only a warning. */
async function storedPassword(
  { guest, stderr }: Process,
  { host, login: { port, user, dbname } }: Target,
): Promise<string | undefined> {
  if (!guest.isMachine) return undefined;
  try {
    return await readPassword({ host, port: Number(port), user, database: dbname });
  } catch (error) {
    if (!(error instanceof ConnectError)) throw error;
    return void await stderr.write(`WARNING: ${error.message}\n`);
  }
}

function readColumns(message: MessageReader): Column[] {
  return Array.from({ length: message.int16() }, () => {
    const name = message.cstring();
    message.at += COLUMN_BYTES.beforeType;
    const typeId = message.uint32();
    message.at += COLUMN_BYTES.afterType;
    return { name, typeId };
  });
}

function readRow(message: MessageReader): Row {
  return Array.from({ length: message.int16() }, () => {
    const length = message.int32();
    return length < 0 ? null : message.text(length);
  });
}

export class Connection implements AsyncDisposable {
  /** `I` outside of a transaction, `T` in one, and `E` in one that has failed. */
  status = "I";
  readonly #socket: Socket;
  /** The process ID and the secret key, by which a statement is cancelled. */
  readonly #key: readonly number[];
  readonly #buffer = Buffer.alloc(READ_BYTES);
  #received: Buffer<ArrayBuffer>;

  private constructor(
    readonly target: Target,
    /** The settings that the server reports. */
    readonly parameters: Map<string, string>,
    socket: Socket,
    key: readonly number[],
    received: Uint8Array,
  ) {
    this.#key = key;
    this.#socket = socket;
    this.#received = Buffer.from(received);
  }

  /** @throws {LoginError} */
  static async open(process: Process, target: Target): Promise<Connection> {
    const { sslmode = "prefer" } = target.login;
    const mayUseTls = !target.isSocket && sslmode !== "disable" && !target.endpoint?.open;
    if (!target.isSocket && /^(?:require|verify)/.test(sslmode)) {
      if (!mayUseTls) throw failure(target, "server does not support SSL, but SSL was required");
      return await Connection.#open(process, target, true);
    }

    if (mayUseTls && target.endpoint?.isRemote) {
      return await Connection.#open(process, target, true).catch((error) => {
        if (!(error instanceof LoginError) || error.fields !== undefined) throw error;
        return Connection.#open(process, target, false);
      });
    }

    // A plain connection costs less, so TLS is for the servers whose rules ask for it.
    return await Connection.#open(process, target, false).catch((error) => {
      if (!mayUseTls || !error.fields?.message.endsWith("no encryption")) throw error;
      return Connection.#open(process, target, true).catch((second) => {
        throw second.fields === undefined ? error : second;
      });
    });
  }

  static async #open(process: Process, target: Target, encrypted: boolean): Promise<Connection> {
    const { login, endpoint, isSocket } = target;
    const secured = !encrypted
      ? undefined
      : await connectWithTls(process, target).catch((error) => {
        if (error instanceof ConnectError) throw failure(target, error.message);
        if (error.code !== "ECONNREFUSED") throw error;
        return undefined;
      });
    const socket = encrypted ? secured : await connect(endpoint, process.signal);
    if (socket === undefined) {
      const reason = isSocket
        ? "No such file or directory\n\tNo server of this container has that socket."
        : "Connection refused\n\tCheck the host and the port, and that the service has started.";
      throw failure(target, reason);
    }

    const { application_name = process.name, options, TimeZone, DateStyle } = login;
    const transport = { ...socket, encrypted, peerCertificate: secured?.peerCertificate };
    try {
      const started = await startSession(transport, {
        user: login.user,
        database: login.dbname,
        settings: {
          ...mergeLogins({ application_name, options, TimeZone, DateStyle }) as Record<
            string,
            string
          >,
          ...endpoint!.secret && { [LOCAL_SECRET_PARAMETER]: endpoint!.secret },
        },
        allowCleartextPassword: true,
        // A function, so that no container reads a password file of this machine.
        password: async () =>
          endpoint!.secret ?? login.password ?? await storedPassword(process, target) ??
            Promise.reject(failure(target, NO_PASSWORD.message, NO_PASSWORD)),
      });
      const { parameters, processId, secretKey, bytes, start, end } = started;
      return new Connection(
        target,
        parameters,
        socket,
        [processId, secretKey],
        bytes.subarray(start, end),
      );
    } catch (error) {
      socket.close();
      if (error instanceof PostgresError) {
        const { severity, message, detail } = error.fields;
        throw failure(
          target,
          `${severity}:  ${message}${detail ? `\nDETAIL:  ${detail}` : ""}`,
          error.fields,
        );
      }
      const isBroken = error instanceof ConnectError || error instanceof ProtocolError;
      throw isBroken ? failure(target, "server closed the connection unexpectedly") : error;
    }
  }

  /** Such as 15. */
  get version(): number {
    return parseInt(this.parameters.get("server_version") ?? "");
  }

  /** Waits for the server to end the session, so that the next command can drop its database. */
  async [Symbol.asyncDispose](): Promise<void> {
    using socket = this.#socket;
    if (this.status === "") return;
    await this.#send("X", new Uint8Array());
    while (await socket.read(new Uint8Array(READ_BYTES)).catch(() => null));
  }

  /**
   * Sends one or several statements. Returns the error that has ended them, if any.
   *
   * @throws {ConnectionLost}
   */
  async query(sql: string, receiver: Receiver = {}): Promise<ServerFields | undefined> {
    this.status = "";
    await this.#send("Q", encode(`${sql.replaceAll("\0", "")}\0`));
    let error: ServerFields | undefined;
    let columns: Column[] | undefined;
    let rows: Row[] = [];
    for (;;) {
      if (!this.#hasMessage() && !await this.#fill()) {
        throw new ConnectionLost(error ? `${formatMessage(error)}\n` : "");
      }
      const [type, message] = this.#takeMessage();
      if (type === "D") rows.push(readRow(message));
      else if (type === "T") columns = readColumns(message);
      else if (type === "E") error = readServerFields(message);
      else if (type === "C") {
        await receiver.result?.({ columns, rows, tag: message.cstring() });
        columns = undefined;
        rows = [];
      } else if (type === "Z") {
        this.status = message.text(1);
        return error;
      } else await this.#handle(type, message, receiver);
    }
  }

  /** Asks the server to cancel the statement that runs. */
  async cancel(signal: AbortSignal): Promise<void> {
    const fields = [CANCEL_REQUEST_CODE, ...this.#key];
    const request = Buffer.alloc(4 * (1 + fields.length));
    [request.length, ...fields].forEach((value, index) => request.writeInt32BE(value, 4 * index));

    using socket = await connect(this.target.endpoint, signal);
    await socket?.write(request);
    // The server closes when it has passed the request on.
    await socket?.read(new Uint8Array(1));
  }

  /**
   * Returns the rows of a query.
   *
   * @throws {PostgresError}
   */
  async select(sql: string): Promise<Result> {
    let last: Result = { rows: [], tag: "" };
    const error = await this.query(sql, { result: (result) => void (last = result) });
    if (error !== undefined) throw new PostgresError(error);
    return last;
  }

  async #handle(type: string, message: MessageReader, receiver: Receiver): Promise<void> {
    switch (type) {
      case "N":
        return await receiver.notice?.(readServerFields(message));
      case "S":
        return void this.parameters.set(message.cstring(), message.cstring());
      case "A": {
        const processId = message.int32();
        return receiver.notification?.(message.cstring(), message.cstring(), processId);
      }
      case "H":
        return receiver.copyOutBegins?.();
      case "d":
        return await receiver.copyOut?.(message.bytes(message.left));
      case "G":
        return await this.#copyIn(receiver);
    }
  }

  async #copyIn(receiver: Receiver): Promise<void> {
    try {
      for await (const chunk of receiver.copyIn?.() ?? []) {
        for (let at = 0; at < chunk.length; at += READ_BYTES) {
          await this.#send("d", chunk.subarray(at, at + READ_BYTES));
        }
      }
    } catch (error) {
      if (!(error instanceof Interrupted)) throw error;
      return await this.#send("f", encode("canceled by user\0"));
    }
    await this.#send("c", new Uint8Array());
  }

  #send(type: string, body: Uint8Array): Promise<void> {
    const header = Buffer.alloc(HEADER_BYTES, type);
    header.writeInt32BE(body.length + HEADER_BYTES - 1, 1);
    return this.#socket.write(Buffer.concat([header, body]));
  }

  /** The length of the next message, as far as it is known. */
  get #neededBytes(): number {
    return this.#received.length < HEADER_BYTES ? HEADER_BYTES : 1 + this.#received.readUInt32BE(1);
  }

  #hasMessage(): boolean {
    return this.#received.length >= this.#neededBytes;
  }

  /** Reads until a message is whole. Returns `false` if the connection ends before that. */
  async #fill(): Promise<boolean> {
    while (!this.#hasMessage()) {
      const needed = this.#neededBytes;
      const buffer = needed > READ_BYTES ? Buffer.allocUnsafe(needed) : this.#buffer;
      let length = this.#received.copy(buffer);
      while (length < needed) {
        const count = await this.#socket.read(buffer.subarray(length));
        if (count === null) return false;
        length += count;
      }
      this.#received = buffer.subarray(0, length);
    }
    return true;
  }

  #takeMessage(): [type: string, message: MessageReader] {
    const bytes = bytesOf(this.#received);
    const end = this.#neededBytes;
    this.#received = this.#received.subarray(end);
    return [String.fromCharCode(bytes[0]!), new MessageReader(bytes, HEADER_BYTES, end)];
  }
}

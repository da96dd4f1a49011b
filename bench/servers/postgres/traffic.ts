/**
 * Records what clients send to a PostgreSQL server, and sends it again to another.
 *
 * A recording is gzipped lines of JSON, each `[connection, kind, text]`. `S` opens a connection to the
 * database `text`, `Q` is a simple query, `B` is the Base64 of the extended protocol's messages up to a
 * Sync, and `X` closes the connection. Requests are in the order in which they were answered, so none
 * waits for a later one.
 */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { gunzipSync, gzipSync } from "node:zlib";

type Entry = [connection: number, kind: "S" | "Q" | "B" | "X", text: string];

const PROTOCOL_3 = 3 << 16;
const HEADER_BYTES = 5;
const READY = "Z".charCodeAt(0), ERROR = "E".charCodeAt(0), ROW = "D".charCodeAt(0);

export const FIRST_STATEMENTS = 200;

/** The result of a replay. */
export interface Replay {
  /** The time spent waiting for the server. */
  seconds: number;
  /** The part of that for the first {@linkcode FIRST_STATEMENTS}, which meet a new process. */
  firstSeconds: number;
  statements: number;
  errors: number;
  rows: number;
}

function frame(type: string, body: Buffer): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(body.length + 4);
  return Buffer.concat([Buffer.from(type), length, body]);
}

function startupFor(database: string): Buffer {
  const body = Buffer.from(`    user\0postgres\0database\0${database}\0\0`);
  body.writeInt32BE(PROTOCOL_3);
  return frame("", body);
}

/** Calls `take` with each whole message of a socket. Those before the login have no type. */
function onMessages(socket: Socket, isTyped: () => boolean, take: (message: Buffer) => void): void {
  let rest = Buffer.alloc(0);
  socket.on("data", (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= HEADER_BYTES) {
      const start = isTyped() ? 1 : 0;
      const size = start + rest.readInt32BE(start);
      if (rest.length < size) return;
      take(rest.subarray(0, size));
      rest = rest.subarray(size);
    }
  });
}

/** Passes a client on to a server that trusts it, and adds its requests to `entries`. */
function recordClient(client: Socket, port: number, id: number, entries: Entry[]): void {
  const server = connect({ port, host: "127.0.0.1", noDelay: true });
  const unanswered: Entry[] = [];
  let batch: Buffer[] = [];
  let hasStarted = false;

  onMessages(client, () => hasStarted, (message) => {
    const type = String.fromCharCode(message[0]!);
    if (!hasStarted) {
      hasStarted = message.readInt32BE(4) === PROTOCOL_3;
      if (!hasStarted) return void client.write("N");
      const database = /\0database\0(?<name>[^\0]*)/.exec(message.toString())?.groups?.name;
      unanswered.push([id, "S", database ?? "postgres"]);
    } else if (type === "Q") {
      unanswered.push([id, "Q", message.toString("utf8", HEADER_BYTES, message.length - 1)]);
    } else batch.push(message);
    if (type === "S") {
      unanswered.push([id, "B", Buffer.concat(batch).toString("base64")]);
      batch = [];
    }
    server.write(message);
  });
  onMessages(server, () => true, (message) => {
    if (message[0] === READY) entries.push(unanswered.shift()!);
  });

  server.on("error", () => client.destroy()).pipe(client);
  client.on("error", () => {}).on("close", () => {
    if (hasStarted) entries.push([id, "X", ""]);
    server.destroy();
  });
}

/** Records into a file what reaches the server at `port` through the port that `run` is given. */
export async function record(
  file: string,
  port: number,
  run: (port: number) => Promise<unknown>,
): Promise<void> {
  const entries: Entry[] = [];
  let clients = 0;
  const proxy = createServer({ noDelay: true }, (client) => {
    recordClient(client, port, clients++, entries);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  await run((proxy.address() as AddressInfo).port);
  await once(proxy.close(), "close");
  await Deno.writeFile(file, gzipSync(entries.map((one) => `${JSON.stringify(one)}\n`).join("")));
}

/** Sends requests one at a time, and counts what comes back. */
class Replayer {
  readonly result: Replay = { seconds: 0, firstSeconds: 0, statements: 0, errors: 0, rows: 0 };
  #reply = Buffer.alloc(1 << 20);

  async exchange(connection: Deno.Conn, request: Buffer): Promise<void> {
    const startMs = performance.now();
    for (let sent = 0; sent < request.length;) {
      sent += await connection.write(request.subarray(sent));
    }

    for (let at = 0, end = 0, type = 0; type !== READY;) {
      const size = end - at < HEADER_BYTES ? Infinity : 1 + this.#reply.readInt32BE(at + 1);
      if (at + size > end) {
        end += await this.#read(connection, end);
        continue;
      }
      type = this.#reply[at]!;
      if (type === ERROR) this.result.errors++;
      if (type === ROW) this.result.rows++;
      at += size;
    }
    this.result.seconds += (performance.now() - startMs) / 1000;
  }

  async #read(connection: Deno.Conn, at: number): Promise<number> {
    if (at === this.#reply.length) this.#reply = Buffer.concat([this.#reply], 2 * at);
    const count = await connection.read(this.#reply.subarray(at));
    if (count === null) throw new Error("The server has closed a connection");
    return count;
  }
}

/** Sends a recording, or its first statements, to a fresh server. */
export async function replay(
  file: string,
  port: number,
  maxStatements = Infinity,
): Promise<Replay> {
  const lines = gunzipSync(await Deno.readFile(file)).toString().trimEnd().split("\n");
  const connections = new Map<number, Deno.TcpConn>();
  const replayer = new Replayer();

  for (const line of lines) {
    if (replayer.result.statements === maxStatements) break;
    const [id, kind, text]: Entry = JSON.parse(line);
    if (kind === "S") {
      const connection = await Deno.connect({ hostname: "127.0.0.1", port });
      connection.setNoDelay(true);
      connections.set(id, connection);
      await replayer.exchange(connection, startupFor(text));
    } else if (kind === "X") {
      using connection = connections.get(id)!;
      connections.delete(id);
      await connection.write(frame("X", Buffer.alloc(0)));
      // The next request may drop the database, which takes the session to have ended.
      while (await connection.read(new Uint8Array(1024)) !== null);
    } else {
      const request = kind === "Q"
        ? frame("Q", Buffer.from(`${text}\0`))
        : Buffer.from(text, "base64");
      await replayer.exchange(connections.get(id)!, request);
      const { result } = replayer;
      if (++result.statements <= FIRST_STATEMENTS) result.firstSeconds = result.seconds;
    }
  }

  for (const connection of connections.values()) connection.close();
  return replayer.result;
}

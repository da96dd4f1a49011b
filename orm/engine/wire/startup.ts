// The start and the end of a connection (PostgreSQL 15, section 55.2).
import { randomInt } from "node:crypto";
import type { Duplex } from "node:stream";
import { type Backend, toSqlError } from "../session/backend.ts";
import type { Database } from "../session/database.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { Channel, protocolViolation } from "./channel.ts";
import { Connection } from "./connection.ts";
import { type ScramVerifier, sendAuthentication } from "./scram.ts";

const PROTOCOL_3 = 3 << 16, CANCEL = 80877102, SSL = 80877103, GSS = 80877104;
/** The first four bytes of an HTTP request or a TLS handshake read as a far greater length. */
const MAX_STARTUP_BYTES = 10_000;

const cancelKeys = new WeakMap<Backend, number>();

/** How a server admits clients. A connection within the process needs no admission. */
export interface Admission {
  verifier: ScramVerifier;
  /** Called after a successful login; may refuse it by throwing. */
  admit(): void;
}

/** The client's parameters, or nothing after a cancel request. */
async function readStartup(
  channel: Channel,
  database: Database,
): Promise<Map<string, string> | undefined> {
  for (const refusable = new Set([SSL, GSS]);;) {
    const message = await channel.read(MAX_STARTUP_BYTES, false);
    const code = message.int32();
    if (refusable.delete(code)) {
      channel.out.text("N");
      continue;
    }
    if (code === CANCEL) {
      const target = database.backends.get(message.int32());
      if (target && cancelKeys.get(target) === message.int32()) target.cancel();
      return undefined;
    }
    if (code !== PROTOCOL_3) throw unsupported(`frontend protocol ${code >>> 16}.${code & 0xffff}`);
    const parameters = new Map<string, string>();
    for (let name; (name = message.string());) parameters.set(name, message.string());
    return parameters;
  }
}

function settingsOf(parameters: Map<string, string>): [string, string][] {
  if (parameters.has("replication")) throw unsupported("replication");
  const words = parameters.get("options")?.match(/(?:\\.|\S)+/g)?.filter((word) => word !== "-c") ??
    [];
  const options = words.map((word): [string, string] => {
    const [, name, value] = /^(?:--|-c)?([^=]+)=(.*)$/.exec(word.replace(/\\(.)/g, "$1")) ?? [];
    if (!name) throw protocolViolation(`invalid command-line argument for server process: ${word}`);
    return [name.replaceAll("-", "_"), value!];
  });
  return [
    ...options,
    ...[...parameters].filter(([name]) => !["user", "database", "options"].includes(name)),
  ];
}

async function logIn(
  channel: Channel,
  { config }: Database,
  parameters: Map<string, string>,
  admission: Admission,
): Promise<void> {
  const user = parameters.get("user") ?? "";
  if (!await admission.verifier.verify(channel) || user !== config.user) {
    throw new SqlError("28P01", `password authentication failed for user "${user}"`);
  }
  const name = parameters.get("database") || user;
  if (name !== config.database) throw new SqlError("3D000", `database "${name}" does not exist`);
  admission.admit();
}

/** Serves one client until it leaves. It never rejects. */
export async function serveClient(
  stream: Duplex,
  database: Database,
  admission?: Admission,
): Promise<void> {
  const channel = new Channel(stream);
  let backend: Backend | undefined;
  try {
    const parameters = await readStartup(channel, database);
    if (!parameters) return;
    if (admission) await logIn(channel, database, parameters, admission);
    const connection = new Connection(channel, database, settingsOf(parameters));
    const [{ pid }, key] = [backend = connection.backend, randomInt(2 ** 31)];
    cancelKeys.set(backend, key);
    sendAuthentication(channel, 0);
    channel.send("K", (out) => [pid, key].forEach((number) => out.int32(number)));
    await connection.serve();
  } catch (error) {
    channel.report("E", "FATAL", toSqlError(error));
  } finally {
    channel.close();
    backend?.close();
  }
}

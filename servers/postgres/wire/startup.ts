// The start and the end of a connection (PostgreSQL 15, section 55.2).
import type { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { importOutsideContext } from "../../../_internal/async_context.ts";
import { isSameDigest } from "../../../_internal/net/secret.ts";
import { TLS_HANDSHAKE } from "../../../_internal/net/tls_acceptor.ts";
import { DEFAULT_ENGINE_SERVER_LIMITS } from "../server_limits.ts";
import { type Backend, toSqlError } from "../session/backend.ts";
import type { Cluster } from "../session/cluster.ts";
import { findRole, logIn } from "../session/login.ts";
import { unknownRole } from "../session/unknown_names.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { isOn } from "../state/settings.ts";
import { authenticate, type LoginPolicy, takeLocalSecret } from "./authentication.ts";
import { Channel, type Message, protocolViolation } from "./channel.ts";
import { Connection, type ConnectionOptions } from "./connection.ts";
import { acceptTls, FIRST_WITH_DIRECT_TLS } from "./direct_tls.ts";
import { linkOf } from "./link.ts";
import { ScramVerifier, sendAuthentication } from "./scram.ts";
import { LocalSocket } from "./local_socket.ts";

const PROTOCOL_3_0 = 3 << 16;
/** PostgreSQL 18 has added it. Only its cancel key differs. */
const PROTOCOL_3_2 = PROTOCOL_3_0 + 2;
const SHORT_KEY_BYTES = 4;
const LONG_KEY_BYTES = 32;
const CANCEL = 80877102, SSL = 80877103, GSS = 80877104;
/** The first four bytes of an HTTP request or a TLS handshake read as a far greater length. */
const MAX_STARTUP_BYTES = 10_000;

const cancelKeys = new WeakMap<Backend, Buffer>();

const LOCAL: ConnectionOptions = { limits: DEFAULT_ENGINE_SERVER_LIMITS };

interface Login {
  user: string;
  database: string;
}

/** How a server admits a client. A connection within the process needs no admission. */
export interface Admission extends LoginPolicy, ConnectionOptions {
  /** Called after a successful login; may refuse it by throwing. */
  admit(backend: Backend): void;
  /** Called with the error that ends the connection, and the names that the client gave, if any. */
  failed(error: SqlError, login: Login | undefined): void;
}

function cancel(cluster: Cluster, pid: number, key: Buffer): void {
  const target = cluster.backends().find((backend) => backend.pid === pid);
  const expected = target && cancelKeys.get(target);
  if (expected && isSameDigest(expected, key)) target.cancel();
}

/** A client that asks for a later minor version or for extensions is told to do without. */
function readParameters(
  channel: Channel,
  version: number,
  latest: number,
  message: Message,
): Map<string, string> {
  if (version >>> 16 !== 3) {
    throw unsupported(`frontend protocol ${version >>> 16}.${version & 0xffff}`);
  }
  const parameters = new Map<string, string>();
  for (let name; (name = message.string());) parameters.set(name, message.string());
  const extensions = [...parameters.keys()].filter((name) => name.startsWith("_pq_."));
  for (const name of extensions) parameters.delete(name);
  if (version <= latest && extensions.length === 0) return parameters;
  channel.send("v", (out) => {
    out.u32(Math.min(version, latest));
    out.u32(extensions.length);
    for (const name of extensions) out.cstring(name);
  });
  return parameters;
}

/** Removes the parameter `replication`, and returns whether it asks for logical replication. */
function takeReplication(parameters: Map<string, string>): boolean {
  const value = parameters.get("replication") ?? "off";
  parameters.delete("replication");
  if (value === "database") return true;
  if (isOn(value, "replication")) throw unsupported("physical replication");
  return false;
}

function settingsOf(parameters: Map<string, string>): [string, string][] {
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

/** As in PostgreSQL, a missing role is reported before a missing database. */
async function admitRole(cluster: Cluster, admission: Admission, user: string): Promise<string> {
  if (findRole(cluster.first, user)) return user;
  const { declared, roleHint } = admission;
  if (!declared?.roles.includes(user)) throw unknownRole(user, roleHint);

  await declared.createRole(user);
  return user;
}

class Startup {
  channel: Channel;
  backend: Backend | undefined;
  login: Login | undefined;
  hasBegun = false;

  constructor(stream: Duplex, readonly cluster: Cluster, readonly admission?: Admission) {
    this.channel = new Channel(stream);
  }

  /** Returns nothing after a cancel request. */
  async connect(): Promise<Connection | undefined> {
    const [code, message] = await this.#negotiateEncryption();
    const { channel, cluster, admission } = this;
    if (code === CANCEL) return void cancel(cluster, message.int32(), message.rest());
    const latest = cluster.config.version >= 18 ? PROTOCOL_3_2 : PROTOCOL_3_0;
    const parameters = readParameters(channel, code, latest, message);
    const user = parameters.get("user") ?? "";
    const name = parameters.get("database") || user;
    this.login = { user, database: name };
    const isReplication = takeReplication(parameters);
    const isLocal = takeLocalSecret(parameters, admission?.localSecret);
    if (admission && !isLocal && !admission.isAuthenticated) {
      await authenticate(channel, cluster, admission, user, name);
    }
    // Most engines never need these modules, and start sooner without them.
    const replication = isReplication &&
      await importOutsideContext(() => import("./replication_commands.ts"));
    sendAuthentication(channel, 0);
    const role = admission
      ? await admitRole(cluster, admission, user)
      : cluster.unknownNames.role(user);
    const database = !admission || admission.declared?.databases.includes(name)
      ? cluster.unknownNames.database(name, user, admission !== undefined)
      : cluster.database(name);
    const connection = new Connection(
      channel,
      database,
      settingsOf(parameters),
      admission ?? LOCAL,
    );
    const backend = this.backend = connection.backend;
    if (admission?.addresses) {
      backend.client.link = linkOf((admission.socket ?? channel.stream) as TLSSocket);
    }
    backend.client.offersTls = this.#tls !== undefined;
    logIn(backend, role);
    if (replication) connection.replication = new replication.ReplicationCommands(backend, channel);
    admission?.admit(backend);

    const hasLongKey = Math.min(code, latest) >= PROTOCOL_3_2;
    const key = randomBytes(hasLongKey ? LONG_KEY_BYTES : SHORT_KEY_BYTES);
    cancelKeys.set(backend, key);
    channel.send("K", (out) => {
      out.u32(backend.pid);
      out.append(key);
    });
    return connection;
  }

  /** What secures connections, unless `ALTER SYSTEM` has turned that off. */
  get #tls(): LoginPolicy["tls"] {
    return this.cluster.settings.get("ssl") === "off" ? undefined : this.admission?.tls;
  }

  /** Returns the first message that is not a request for encryption, after its code. */
  async #negotiateEncryption(): Promise<[number, Message]> {
    const tls = this.#tls;
    const isRelayed = this.admission?.socket !== undefined;
    const isDirect = tls !== undefined && !isRelayed &&
      this.cluster.config.version >= FIRST_WITH_DIRECT_TLS &&
      await this.channel.yieldIfFirstIs(TLS_HANDSHAKE);
    if (isDirect) {
      this.channel = new Channel(
        await acceptTls(this.admission!, this.channel.stream as Socket, true),
      );
    }

    for (const requests = new Set([SSL, GSS]);;) {
      const message = await this.channel.read(MAX_STARTUP_BYTES, false);
      const code = message.int32();
      this.hasBegun = true;
      if (!requests.delete(code)) return [code, message];
      if (code === SSL && tls && !isDirect) {
        this.channel.yieldToTls();
        this.channel = new Channel(
          await acceptTls(this.admission!, this.channel.stream as Socket, false),
        );
      } else this.channel.out.text("N");
    }
  }
}

/** Serves one client until it leaves. It never rejects. */
export async function serveClient(
  stream: Duplex,
  cluster: Cluster,
  admission?: Admission,
): Promise<void> {
  const startup = new Startup(stream, cluster, admission);
  try {
    await (await startup.connect())?.serve();
  } catch (caught) {
    const error = toSqlError(caught);
    // A peer that does not begin with a startup packet is not a client, and gets no response.
    if (startup.hasBegun) startup.channel.report("E", "FATAL", error);
    admission?.failed(error, startup.login);
  } finally {
    startup.channel.close();
    startup.backend?.close();
  }
}

/**
 * Connects the engine to itself, for `dblink`. With `needsPassword`, only a role that has a password of its own
 * can log in.
 */
export function openLocalLink(cluster: Cluster, needsPassword: boolean): Duplex {
  const socket = new LocalSocket();
  serveClient(socket.peer, cluster, {
    rules: [{ matches: () => true, method: needsPassword ? "md5" : "trust" }],
    verifier: ScramVerifier.decoy(cluster.config.user),
    tls: undefined,
    addresses: undefined,
    ...LOCAL,
    admit() {
      // A function that links to itself would open sessions without end.
      if (cluster.backends().length > LOCAL.limits.maxConnections) {
        throw new SqlError("53300", "sorry, too many clients already");
      }
    },
    failed() {},
  });
  return socket;
}

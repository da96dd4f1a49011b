import type { Socket } from "node:net";
import { messageOf } from "../../_internal/message_of.ts";
import { writeAll } from "../../_internal/net/write_all.ts";
import type { dial } from "../../_internal/net/dial.ts";
import {
  type DialTls,
  openSocket,
  openUnlessAborted,
  secureSocket,
} from "../../_internal/net/open_socket.ts";
import { isDeno } from "../../_internal/runtime.ts";
import { NodeTransport, SocketTap } from "./_node_transport.ts";
import { ConnectError } from "./errors.ts";
import type { ConnectionOptions, ServerSocket, SslMode } from "./options.ts";

/** A stream of bytes to the server and back. */
export interface Transport {
  /** Reads some bytes into the buffer; `null` at the end. One call at a time. */
  read(into: Uint8Array<ArrayBuffer>): Promise<number | null>;
  /** Writes all the bytes. One call at a time. */
  write(bytes: Uint8Array<ArrayBuffer>): Promise<void>;
  /** Ends both directions at once. A second call does nothing. */
  close(): void;
  /** Sets whether a read that waits keeps the process alive, as it does at first. */
  holdProcess(holds: boolean): void;
  /** The server's certificate in DER, with TLS only. */
  readonly peerCertificate: Uint8Array | undefined;
  /** Whether the bytes are encrypted. */
  readonly encrypted: boolean;
}

/** Where the server is. */
export interface Endpoint {
  /** The Unix socket's path, or `undefined`. */
  readonly path: string | undefined;
  readonly host: string;
  readonly port: number;
}

/** Where these options lead. */
export function endpointOf(options: ConnectionOptions): Endpoint {
  const host = options.host ?? "127.0.0.1";
  const port = options.port ?? 5432;
  return { host, port, path: host.startsWith("/") ? `${host}/.s.PGSQL.${port}` : undefined };
}

/** The same in words, for messages. */
export function placeOf(options: ConnectionOptions): string {
  if (options.socket !== undefined) return "the socket that was given";
  const { host, port, path } = endpointOf(options);
  return path ?? `${host}:${port}`;
}

/** The server and we could not agree on TLS, or its certificate is not one that we trust. */
export class TlsError extends ConnectError {}

/** Over Deno's own sockets, which cost less than Node's, and over those that a program gives. */
class PlainTransport implements Transport {
  readonly peerCertificate = undefined;
  readonly encrypted = false;
  readonly #connection: ServerSocket;
  #closed = false;

  constructor(connection: ServerSocket) {
    this.#connection = connection;
  }

  read(into: Uint8Array<ArrayBuffer>): Promise<number | null> {
    return this.#connection.read(into);
  }

  write(bytes: Uint8Array<ArrayBuffer>): Promise<void> {
    return writeAll(this.#connection, bytes);
  }

  holdProcess(holds: boolean): void {
    const connection = this.#connection as Partial<Pick<Socket, "ref" | "unref">>;
    if (this.#closed || connection.ref === undefined) return;
    if (holds) connection.ref();
    else connection.unref?.();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#connection.close();
  }
}

const ALPN_PROTOCOL = "postgresql";

/** The message that asks for TLS: its length, and the code 1234.5679. */
const SSL_REQUEST: Uint8Array<ArrayBuffer> = Uint8Array.of(0, 0, 0, 8, 4, 210, 22, 47);

/** Asks for TLS, and returns the byte with which the server responds. */
function requestTls(socket: Socket, tap: SocketTap): Promise<number> {
  return new Promise((resolve, reject) => {
    // These listeners stay, so that a later error has one.
    socket.on("error", reject);
    socket.once("close", () => reject(new ConnectError("The server closed the connection")));
    tap.once(socket, (answer) => {
      // Whatever follows the answer was put there in clear, by whoever (CVE-2021-23222).
      if (answer.length === 1) resolve(answer[0]!);
      else reject(new ConnectError("The server sent data before the TLS handshake: refused"));
    });
    socket.write(SSL_REQUEST);
  });
}

/**
 * The servers that had no TLS when they were last asked. Each connection asks again, but on the
 * cheaper kind of socket, which could not go on with TLS.
 */
const WITHOUT_TLS = new Set<string>();
const MAX_WITHOUT_TLS = 1_000;

/** Asks for TLS, and closes the connection unless the server responds that it has none. */
async function stillLacksTls(transport: Transport, signal: AbortSignal): Promise<boolean> {
  const close = () => transport.close();
  signal.addEventListener("abort", close);
  const answer = new Uint8Array(2);
  // The next attempt reports what is wrong.
  const count = await transport.write(SSL_REQUEST).then(() => transport.read(answer))
    .catch(() => null);
  signal.removeEventListener("abort", close);

  const lacksTls = count === 1 && answer[0] === 0x4e;
  if (!lacksTls) close();
  return lacksTls;
}

/** Opens a connection without TLS more cheaply than the `node:net` of Deno does. */
export type DialPlain = typeof dial;

/** Opens a stream to the server, with TLS as far as the options say. The signal ends the attempt. */
export async function openTransport(
  options: ConnectionOptions,
  signal: AbortSignal,
  dialPlain?: DialPlain,
): Promise<Transport> {
  const { host, port, path } = endpointOf(options);
  const address = path === undefined ? { hostname: options.hostAddress ?? host, port } : { path };
  const { sslMode: mode = "prefer", keepAlive = true } = options;
  const requiresTls = mode !== "disable" && mode !== "allow" && mode !== "prefer";
  const isDirect = options.sslNegotiation === "direct";
  if (isDirect && !requiresTls) {
    throw new ConnectError("Cannot use sslnegotiation=direct without sslmode=require or stricter");
  }

  if (options.socket !== undefined) {
    if (requiresTls) {
      throw new ConnectError(`A socket of the program's has no TLS, and sslMode is ${mode}`);
    }
    return new PlainTransport(await openOwnSocket(options.socket, signal));
  }

  const isPlain = path !== undefined || mode === "disable";
  if (isPlain && dialPlain && isDeno()) {
    return new PlainTransport(await dialPlain(address, { keepAlive, signal }));
  }

  const place = placeOf(options);
  if (dialPlain && isDeno() && mode === "prefer" && WITHOUT_TLS.has(place)) {
    const transport = new PlainTransport(await dialPlain(address, { keepAlive, signal }));
    if (await stillLacksTls(transport, signal)) return transport;
    WITHOUT_TLS.delete(place);
  }

  const tap = new SocketTap();
  const socket = await openUnlessAborted(
    signal,
    (onFailure) => openSocket(address, keepAlive, onFailure, tap.onread),
  );
  if (isPlain) return new NodeTransport(socket, tap);

  const destroy = () => socket.destroy();
  signal.addEventListener("abort", destroy);
  try {
    signal.throwIfAborted();
    if (isDirect) return await secure(socket, options, mode, signal);

    const answer = await requestTls(socket, tap);
    if (answer === 0x53) return await secure(socket, options, mode, signal);
    if (answer !== 0x4e) throw new ConnectError("The server does not answer as PostgreSQL does");
    if (mode !== "prefer") {
      throw new ConnectError(`The server has no TLS, and sslmode is ${mode}`);
    }
    if (WITHOUT_TLS.size < MAX_WITHOUT_TLS) WITHOUT_TLS.add(place);
    return new NodeTransport(socket, tap);
  } catch (error) {
    destroy();
    throw error;
  } finally {
    signal.removeEventListener("abort", destroy);
  }
}

/** Opens the program's own socket; one that comes after the signal is closed. */
function openOwnSocket(
  open: () => ServerSocket | Promise<ServerSocket>,
  signal: AbortSignal,
): Promise<ServerSocket> {
  return new Promise((resolve, reject) => {
    signal.addEventListener("abort", () => reject(signal.reason));
    Promise.resolve(open()).then(
      (socket) => signal.aborted ? socket.close() : resolve(socket),
      reject,
    );
  });
}

async function secure(
  socket: Socket,
  options: ConnectionOptions,
  mode: SslMode,
  signal: AbortSignal,
): Promise<Transport> {
  const checksChain = mode === "verify-ca" ||
    (mode === "require" && options.caCertificates !== undefined);
  try {
    const tls: DialTls = {
      verify: mode === "verify-full" ? "full" : checksChain ? "chain" : "none",
      authorities: options.caCertificates,
      cert: options.certificate,
      key: options.privateKey,
      passphrase: options.privateKeyPassword,
      minVersion: options.minTlsVersion ?? "TLSv1.2",
      maxVersion: options.maxTlsVersion,
      alpnProtocols: options.sslNegotiation === "direct" ? [ALPN_PROTOCOL] : undefined,
    };
    const { host } = endpointOf(options);
    const secured = await openUnlessAborted(
      signal,
      (onFailure) => secureSocket(socket, host, tls, onFailure),
    );
    if (tls.alpnProtocols && secured.alpnProtocol !== ALPN_PROTOCOL) {
      secured.destroy();
      throw new ConnectError("The server does not answer as PostgreSQL does");
    }
    return new NodeTransport(secured);
  } catch (cause) {
    const reason = messageOf(cause);
    throw new TlsError(`Cannot connect to ${placeOf(options)} with TLS: ${reason}`, { cause });
  }
}

/**
 * Opening connections. {@linkcode dial} is for most clients; {@linkcode dialSocket} and
 * {@linkcode startTls} are for a protocol that upgrades to TLS later.
 */
import type { Socket } from "node:net";
import type * as nodeTls from "node:tls";
import { systemClock, type Timer } from "../time.ts";
import { type Address, describeAddress } from "./address.ts";
import { closeStream, completeHandshake, type Connection, NodeStream } from "./byte_stream.ts";
import { PEM_TEXT, PEM_TEXTS } from "./pem_rules.ts";
import {
  certificatesOf,
  type ClientTls,
  type DialTls,
  identityOf,
  type OnFailure,
  openSocket,
  openUnlessAborted,
  secureSocket,
} from "./open_socket.ts";

export type { ClientTls, DialTls };

/** The rules of {@linkcode ClientTls}, for `checkOptions()`. */
export const CLIENT_TLS_RULES = { caCerts: PEM_TEXTS, cert: PEM_TEXT, key: PEM_TEXT } as const;

/** Bounds on an attempt. They have no effect on the connection once it is open. */
export interface DialLimits {
  /** Rejects with its reason. */
  signal?: AbortSignal | undefined;
  /** Rejects with `Deno.errors.TimedOut`. It includes the handshake. Default: none. */
  timeoutMs?: number | undefined;
}

/** Options of {@linkcode dial}. */
export interface DialOptions extends DialLimits {
  /** Encrypts the connection. */
  tls?: DialTls | undefined;
  /** Turns on TCP keep-alive. `TCP_NODELAY` is on. */
  keepAlive?: boolean | undefined;
}

const ABORT_GRACE_MS = 2_000;

/** Runs an attempt within its limits, and leaves nothing open when it fails or comes too late. */
async function attempt<Opened>(
  place: string,
  { signal, timeoutMs = Infinity }: DialLimits,
  open: (onFailure: OnFailure) => Promise<Opened>,
): Promise<Opened> {
  let timer: Timer | undefined;
  const timedOut = () =>
    new Promise<never>((_, reject) => {
      timer = systemClock.after(timeoutMs, () => {
        reject(
          new Deno.errors.TimedOut(`Cannot connect to ${place}: timed out after ${timeoutMs} ms`),
        );
      });
    });
  try {
    return await openUnlessAborted(
      signal,
      (onFailure) => Promise.race([open(onFailure), timedOut()]),
    );
  } finally {
    timer?.cancel();
  }
}

/**
 * `Deno.connect` loses the socket if its signal aborts just as it succeeds. So only an attempt that
 * still hangs a moment later is aborted, and one that succeeds meanwhile is closed.
 */
async function openConn<Conn extends Pick<Connection, "close">>(
  open: (signal: AbortSignal) => Promise<Conn>,
  onFailure: OnFailure,
): Promise<Conn> {
  const late = new AbortController();
  let timer: Timer | undefined;
  let isPending = true;
  onFailure(() => {
    if (isPending) timer = systemClock.after(ABORT_GRACE_MS, () => late.abort());
  });
  try {
    const conn = await open(late.signal);
    onFailure(() => closeStream(conn));
    return conn;
  } finally {
    isPending = false;
    timer?.cancel();
  }
}

async function openTcp(hostname: string, port: number, keepAlive: boolean, onFailure: OnFailure) {
  const conn = await openConn((signal) => Deno.connect({ hostname, port, signal }), onFailure);
  conn.setNoDelay(true);
  if (keepAlive) conn.setKeepAlive(true);
  return conn;
}

/** Connects with Deno's own TLS, up to the handshake. Returns `undefined` if it cannot take the options. */
async function openDenoTls(
  { hostname, port }: { hostname: string; port: number },
  name: string,
  tls: DialTls,
  keepAlive: boolean,
  onFailure: OnFailure,
): Promise<Deno.TlsConn | undefined> {
  const identity = identityOf(tls);
  const settings = {
    hostname: name,
    ...tls.caCerts && { caCerts: certificatesOf(tls.caCerts) },
    ...tls.alpnProtocols && { alpnProtocols: [...tls.alpnProtocols] },
  };
  // `Deno.startTls` takes no client certificate, and Node.js lacks it.
  if (identity === undefined && "startTls" in Deno) {
    const plain = await openTcp(hostname, port, keepAlive, onFailure);
    const conn = await Deno.startTls(plain, settings);
    onFailure(() => closeStream(conn));
    return conn;
  }
  if (name !== hostname) return undefined;
  const open = (signal: AbortSignal) =>
    Deno.connectTls({ ...settings, ...identity, port, ...{ signal } });
  return await openConn(open, onFailure);
}

async function openTls(
  address: Address,
  tls: DialTls,
  keepAlive: boolean,
  onFailure: OnFailure,
): Promise<Connection> {
  const name = tls.serverName ?? ("path" in address ? "localhost" : address.hostname);
  const isUsual = (tls.verify ?? "full") === "full" &&
    (tls.authorities ?? tls.passphrase ?? tls.minVersion ?? tls.maxVersion) === undefined;
  if (isUsual && !("path" in address)) {
    const conn = await openDenoTls(address, name, tls, keepAlive, onFailure);
    try {
      if (conn !== undefined) return await completeHandshake(conn);
    } catch (error) {
      // Deno refuses a server whose own certificate is marked as an authority, as `openssl req -x509`
      // marks it. `node:tls` accepts it if it is trusted, and still checks the name.
      if (!tls.caCerts?.length || !String(error).includes("CaUsedAsEndEntity")) throw error;
      closeStream(conn!);
    }
  }
  const socket = await openSocket(address, keepAlive, onFailure);
  return new NodeStream(await secureSocket(socket, name, tls, onFailure));
}

/**
 * Connects to a port or a Unix socket, and completes the TLS handshake if there is one. Unless the
 * options need `node:tls`, the result is the `Deno.Conn` itself.
 *
 * @throws {Error} The system's error, `Deno.errors.TimedOut`, or the signal's reason.
 */
export function dial(address: Address, options: DialOptions = {}): Promise<Connection> {
  const { tls, keepAlive = false } = options;
  return attempt<Connection>(describeAddress(address), options, (onFailure) => {
    if (tls !== undefined) return openTls(address, tls, keepAlive, onFailure);
    if (!("path" in address)) return openTcp(address.hostname, address.port, keepAlive, onFailure);
    return openConn(() => Deno.connect({ transport: "unix", path: address.path }), onFailure);
  });
}

/** Like {@linkcode dial}, with a socket of `node:net` that {@linkcode startTls} can upgrade. */
export function dialSocket(
  address: Address,
  options: Omit<DialOptions, "tls"> = {},
): Promise<Socket> {
  const open = (onFailure: OnFailure) => openSocket(address, options.keepAlive ?? false, onFailure);
  return attempt(describeAddress(address), options, open);
}

/** Upgrades an open socket as a client. If the handshake fails, the socket is closed. */
export function startTls(
  socket: Socket,
  tls: DialTls & { serverName: string },
  limits: DialLimits = {},
): Promise<nodeTls.TLSSocket> {
  const open = (onFailure: OnFailure) => secureSocket(socket, tls.serverName, tls, onFailure);
  return attempt(tls.serverName, limits, open).catch((error) => {
    socket.destroy();
    throw error;
  });
}

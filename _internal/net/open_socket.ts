/** Opens sockets of `node:net` and `node:tls`. Unlike `dial.ts`, it needs no `Deno` global. */
import type { OnReadOpts, Socket } from "node:net";
import type { SecureVersion, TLSSocket } from "node:tls";
import { requireBuiltIn } from "../built_in.ts";
import { pemCertificates, pemPrivateKey } from "../pem.ts";
import type { Address } from "./address.ts";

/** The `tls` option of a client. All values are PEM text. */
export interface ClientTls {
  /** Authorities, or self-signed certificates of servers, to trust beside those of the system. */
  caCerts?: readonly string[] | undefined;
  /** The client's own certificate chain. */
  cert?: string | undefined;
  /** The key of {@linkcode cert}. */
  key?: string | undefined;
}

/** The client's side of a TLS handshake. */
export interface DialTls extends ClientTls {
  /** The name that the certificate must have. Default: the host that is dialled. */
  serverName?: string | undefined;
  /** The protocols for ALPN; the connection's `protocol` is the one agreed on. */
  alpnProtocols?: readonly string[] | undefined;
  /** Authorities to trust instead of those of the system. */
  authorities?: readonly string[] | undefined;
  /** `chain` does not check the name, and `none` checks nothing. Default: `full`. */
  verify?: "full" | "chain" | "none" | undefined;
  /** The password of an encrypted key. */
  passphrase?: string | undefined;
  /** The oldest version of TLS to accept. */
  minVersion?: SecureVersion | undefined;
  /** The newest version of TLS to offer. */
  maxVersion?: SecureVersion | undefined;
}

const KEEP_ALIVE_DELAY_MS = 60_000;

/** Registers what closes the part of a connection that is open; calls it if the attempt has failed. */
export type OnFailure = (close: () => void) => void;

/** Runs an attempt to connect, and leaves nothing open when it fails or is aborted. */
export async function openUnlessAborted<Opened>(
  signal: AbortSignal | undefined,
  open: (onFailure: OnFailure) => Promise<Opened>,
): Promise<Opened> {
  signal?.throwIfAborted();
  const { promise: stopped, reject } = Promise.withResolvers<never>();
  const onAbort = () => reject(signal!.reason);
  signal?.addEventListener("abort", onAbort);

  let hasFailed = false;
  let closeOpened: (() => void) | undefined;
  try {
    return await Promise.race([
      open((close) => hasFailed ? close() : closeOpened = close),
      stopped,
    ]);
  } catch (error) {
    hasFailed = true;
    closeOpened?.();
    throw error;
  } finally {
    signal?.removeEventListener("abort", onAbort);
  }
}

/** A text without a block is passed on, for the runtime to refuse. */
export function certificatesOf(texts: readonly string[]): string[] {
  return texts.map((text) => pemCertificates(text).join("") || text);
}

/** Returns the client's certificate and key, if it has both. */
export function identityOf({ cert, key }: ClientTls): { cert: string; key: string } | undefined {
  if (cert === undefined || key === undefined) return undefined;
  return { cert: certificatesOf([cert])[0]!, key: pemPrivateKey(key) ?? key };
}

/** Waits for an event of a socket; its error or end rejects. */
function opened<Opened extends Socket>(socket: Opened, event: string, onFailure: OnFailure) {
  // What may still come has no reader.
  onFailure(() => socket.on("error", () => {}).destroy());
  return new Promise<Opened>((resolve, reject) => {
    const onClose = () => reject(new Error("The server closed the connection"));
    socket.once("error", reject).once("close", onClose).once(event, () => {
      resolve(socket.off("error", reject).off("close", onClose));
    });
  });
}

/** Connects to a port or a Unix socket. */
export async function openSocket(
  address: Address,
  keepAlive: boolean,
  onFailure: OnFailure,
  onread?: OnReadOpts,
): Promise<Socket> {
  const place = "path" in address
    ? { path: address.path }
    : { port: address.port, host: address.hostname };
  const { connect } = requireBuiltIn("node:net", "open a connection");
  const socket = await opened(connect({ ...place, onread }), "connect", onFailure);
  if ("path" in address) return socket;
  if (keepAlive) socket.setKeepAlive(true, KEEP_ALIVE_DELAY_MS);
  return socket.setNoDelay(true);
}

/** Performs the client's side of a TLS handshake. */
export function secureSocket(
  socket: Socket,
  host: string,
  tls: DialTls,
  onFailure: OnFailure,
): Promise<TLSSocket> {
  const { isIP } = requireBuiltIn("node:net", "use TLS");
  const nodeTls = requireBuiltIn("node:tls", "use TLS");
  const { authorities, caCerts, verify = "full", alpnProtocols } = tls;
  const { passphrase, minVersion, maxVersion } = tls;
  const ca = authorities
    ? certificatesOf([...authorities, ...caCerts ?? []])
    : caCerts && [...nodeTls.rootCertificates, ...certificatesOf(caCerts)];
  const secured = nodeTls.connect({
    socket,
    host,
    ...isIP(host) === 0 && { servername: host },
    ...ca && { ca },
    ...identityOf(tls),
    ...alpnProtocols && { ALPNProtocols: [...alpnProtocols] },
    ...passphrase !== undefined && { passphrase },
    ...minVersion && { minVersion },
    ...maxVersion && { maxVersion },
    rejectUnauthorized: verify !== "none",
    ...verify !== "full" && { checkServerIdentity: () => undefined },
  });
  return opened(secured, "secureConnect", onFailure);
}

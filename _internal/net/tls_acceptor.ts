import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import type { Server, TLSSocket } from "node:tls";
import { requireBuiltIn } from "../built_in.ts";
import { pemCertificates } from "../pem.ts";
import { systemClock } from "../time.ts";
import { hasUnrevokedPath, RevocationList } from "./revocation_list.ts";
import { PortGate } from "./port_gate.ts";
import { type ListenerTls, loadCertificates } from "./server_tls.ts";

const nodeCrypto = () => requireBuiltIn("node:crypto", "serve TLS");
const nodeTls = () => requireBuiltIn("node:tls", "serve TLS");

const MAX_CHAIN_LENGTH = 10;

function namesOf({ subjectAltName = "" }: X509Certificate): Set<string> {
  const names = subjectAltName.matchAll(/(?:^|, )DNS:([^,\s]+)/g);
  return new Set([...names].map(([, name]) => name!.toLowerCase()));
}

/** Identifies a TCP connection, before and after its handshake. */
function keyOf(socket: Socket): string {
  return `${socket.localAddress} ${socket.localPort} ${socket.remoteAddress} ${socket.remotePort}`;
}

/** Returns the certificate of a client, if it has shown one that an authority has signed. */
export function verifiedCertificate(socket: TLSSocket): X509Certificate | undefined {
  const raw = socket.authorized ? socket.getPeerCertificate()?.raw : undefined;
  return raw && new (nodeCrypto().X509Certificate)(raw);
}

/** Returns the client's certificate and its issuers, as the runtime links them. */
function presentedChain(socket: TLSSocket): X509Certificate[] {
  const chain: X509Certificate[] = [];
  let link = socket.getPeerCertificate(true);
  while (link?.raw !== undefined && chain.length < MAX_CHAIN_LENGTH) {
    chain.push(new (nodeCrypto().X509Certificate)(link.raw));
    if (link.issuerCertificate === link) break;
    link = link.issuerCertificate;
  }
  return chain;
}

/** The server's side of the TLS handshake, on TCP connections that are already open. */
export class TlsAcceptor {
  /** The default certificate. */
  readonly certificate: X509Certificate;
  /** Never listens: only a server, not a bare `TLSSocket`, checks the client's certificate. */
  readonly #server: Server;
  readonly #authorities: X509Certificate[];
  readonly #revoked: RevocationList[];
  readonly #waiting = new Map<string, (secured: TLSSocket) => void>();

  /**
   * Reads the certificates of an option that `checkServerTls()` has returned.
   *
   * @throws {TypeError} If a certificate, key, authority or revocation list is unusable.
   * @throws {CertificateError} If it is in a file.
   */
  constructor(tls: ListenerTls, alpnProtocols?: readonly string[]) {
    const ca = [tls.authorities ?? tls.ca ?? []].flat().flatMap((text) => {
      const found = pemCertificates(text);
      if (found.length > 0) return found;
      throw new TypeError("Cannot use an authority: it is not a certificate in PEM form");
    });
    const authorities = this.#authorities = tls.revocationLists?.length
      ? ca.map((pem) => new (nodeCrypto().X509Certificate)(pem))
      : [];
    this.#revoked = tls.revocationLists?.flatMap((pem) => RevocationList.read(pem, authorities)) ??
      [];
    const certificates = loadCertificates(tls);
    const { cert, key, leaf } = certificates[0]!;
    this.certificate = leaf;
    const { minVersion, maxVersion } = tls;
    const versions = { ...minVersion && { minVersion }, ...maxVersion && { maxVersion } };
    const contexts = certificates.map(({ cert, key, leaf }) => ({
      names: namesOf(leaf),
      context: nodeTls().createSecureContext({ cert, key, ca, ...versions }),
    }));
    const find = (name: string) => contexts.find(({ names }) => names.has(name));
    this.#server = nodeTls().createServer({
      cert,
      key,
      ca,
      ...versions,
      ...alpnProtocols && { ALPNProtocols: [...alpnProtocols] },
      // A session ticket does not hold the client's intermediates, which the lists have to see.
      ...this.#revoked.length > 0 && { secureOptions: nodeCrypto().constants.SSL_OP_NO_TICKET },
      requestCert: ca.length > 0,
      rejectUnauthorized: tls.authorities !== undefined,
      SNICallback(name, give) {
        const wanted = name.toLowerCase();
        give(null, (find(wanted) ?? find(wanted.replace(/^[^.]+/, "*")) ?? contexts[0]!).context);
      },
    }, (secured) => {
      const take = this.#waiting.get(keyOf(secured));
      if (take === undefined || this.#isRevoked(secured)) secured.destroy();
      else take(secured);
    });
    this.#server.on("tlsClientError", (_error, secured) => secured.destroy());
  }

  #isRevoked(socket: TLSSocket): boolean {
    if (this.#revoked.length === 0 || !socket.authorized) return false;
    const chain = presentedChain(socket);
    return chain.length > 0 &&
      !hasUnrevokedPath(chain, this.#authorities, this.#revoked, systemClock.now());
  }

  /**
   * Upgrades a socket. The caller bounds the time, by destroying the socket.
   *
   * @throws {Error} If the handshake fails or the client is refused. The socket is closed then.
   */
  accept(socket: Socket): Promise<TLSSocket> {
    const key = keyOf(socket);
    return new Promise((resolve, reject) => {
      const fail = () => {
        this.#waiting.delete(key);
        reject(new Error("The TLS handshake failed"));
      };
      if (socket.destroyed) return fail();
      this.#waiting.set(key, (secured) => {
        this.#waiting.delete(key);
        socket.off("close", fail);
        PortGate.admit(socket.localPort, secured);
        resolve(secured);
      });
      this.#server.emit("connection", socket.once("close", fail));
    });
  }
}

/** The first byte that a client of TLS sends. */
export const TLS_HANDSHAKE = 0x16;

/**
 * Tells by a client's first byte whether it speaks TLS, and leaves the byte to be read. It rejects
 * if the client sends nothing.
 */
export function beginsHandshake(socket: Socket): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const fail = () => reject(new Error("The client has sent nothing"));
    socket.once("end", fail).once("close", fail).once("data", (chunk: Uint8Array) => {
      socket.off("end", fail).off("close", fail).pause().unshift(chunk);
      resolve(chunk[0] === TLS_HANDSHAKE);
    });
  });
}

/** Opens connections to members with mutual TLS, and explains the failures that a restart does not. */
import { X509Certificate } from "node:crypto";
import { indexOfNeedle } from "@std/bytes";
import { derIdentifier } from "../../_internal/der.ts";
import { messageOf } from "../../_internal/message_of.ts";
import type { Address } from "../../_internal/net/address.ts";
import { type Connection, NodeStream } from "../../_internal/net/byte_stream.ts";
import { dialSocket, startTls } from "../../_internal/net/dial.ts";
import { pemCertificates } from "../../_internal/pem.ts";
import { systemClock } from "../../_internal/time.ts";
import type { TransportTls } from "../transport_tls.ts";

/** A member that is stopping also drops a connection or two, but then refuses them. */
const FAILURES_IN_A_ROW = 3;
/** Identifiers of RFC 5280, 4.2.1.12. */
const EXTENDED_KEY_USAGE = derIdentifier("551d25");
const CLIENT_AUTH = derIdentifier("2b06010505070302");

export class TlsDialer {
  readonly #tls: TransportTls;
  readonly #report: (message: string) => void;
  /** The last problem at each address, and how often in a row it has occurred. */
  readonly #problems = new Map<string, { message: string; count: number }>();

  constructor(tls: TransportTls, report: (message: string) => void) {
    this.#tls = tls;
    this.#report = report;
  }

  /** Connects to `place`, which messages call `address`. */
  async dial(address: string, place: Address): Promise<Connection> {
    const { cert, key, caCerts: authorities } = this.#tls;
    const serverName = "path" in place ? "localhost" : place.hostname;
    const socket = await dialSocket(place).catch((error) => {
      this.forget(address);
      throw error;
    });

    try {
      return new NodeStream(await startTls(socket, { cert, key, authorities, serverName }));
    } catch (error) {
      const isDropped = (error as { code?: string }).code === "ECONNRESET";
      const hint = isDropped ? ". That member may be running without TLS" : "";
      this.#note(address, `the TLS handshake with ${address} fails: ${messageOf(error)}${hint}`);
      throw error;
    }
  }

  /** Records a connection that ended before its first answer. A server refuses a certificate in that way. */
  noteDropped(address: string): void {
    const reason = faultOf(this.#tls.cert);
    this.#note(address, `${address} closes each connection after the TLS handshake: ${reason}`);
  }

  /** Ends the series of failures at an address. */
  forget(address: string): void {
    this.#problems.delete(address);
  }

  #note(address: string, message: string): void {
    const last = this.#problems.get(address);
    const count = last?.message === message ? last.count + 1 : 1;
    this.#problems.set(address, { message, count });
    if (count === FAILURES_IN_A_ROW) this.#report(message);
  }
}

/** Says why a server may refuse a client's certificate. The server itself gives no reason. */
function faultOf(cert: string): string {
  const { raw, validFrom, validTo } = new X509Certificate(pemCertificates(cert)[0]!);
  const nowMs = systemClock.now();
  if (nowMs > Date.parse(validTo)) return `this member's certificate expired on ${validTo}`;
  if (nowMs < Date.parse(validFrom)) {
    return `this member's certificate is not valid before ${validFrom}`;
  }

  // Runtimes disagree on what `X509Certificate.keyUsage` lists.
  const has = (identifier: Uint8Array) => indexOfNeedle(raw, identifier) >= 0;
  if (has(EXTENDED_KEY_USAGE) && !has(CLIENT_AUTH)) {
    return "this member's certificate is not valid for clients. Add clientAuth to its extended " +
      "key usage";
  }
  return "check that its caCerts has the authority of this member's certificate";
}

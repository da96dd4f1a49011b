import { createPrivateKey, X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { createServer, type TLSSocket } from "node:tls";
import { certificateHash } from "../../postgres/_scram.ts";
import { protocolViolation } from "./channel.ts";

/** The server's side of the TLS handshake, on a connection that is already open. */
export class TlsAcceptor {
  /** The channel binding of SCRAM, if the certificate's signature algorithm defines one. */
  readonly certificateHash: Uint8Array | undefined;

  /** Throws if the certificate or its key is unusable. */
  constructor(readonly pem: { cert: string; key: string; ca?: string }) {
    const certificate = new X509Certificate(pem.cert);
    if (!certificate.checkPrivateKey(createPrivateKey(pem.key))) {
      throw new TypeError("Cannot serve TLS: the key does not belong to the certificate");
    }
    this.certificateHash = certificateHash(certificate.raw);
  }

  accept(socket: Socket): Promise<TLSSocket> {
    return new Promise((resolve, reject) => {
      const fail = () => {
        socket.destroy();
        reject(protocolViolation("could not accept SSL connection"));
      };
      // Only a server, not a bare `TLSSocket`, checks the client's certificate.
      createServer(
        { ...this.pem, requestCert: Boolean(this.pem.ca), rejectUnauthorized: false },
        resolve,
      )
        .on("tlsClientError", fail)
        .emit("connection", socket.once("close", fail));
    });
  }
}

/** The common name in the client's certificate, if a trusted authority signed it. */
export function certifiedName(socket: TLSSocket): unknown {
  return socket.authorized ? socket.getPeerCertificate().subject?.CN : undefined;
}

/** The start of a connection with TLS (PostgreSQL's manual, "SSL Session Encryption"). */
import type { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { TLS_HANDSHAKE } from "../../../_internal/net/tls_acceptor.ts";

export const SSL_REQUEST = 80_877_103;
export const GSS_REQUEST = 80_877_104;
/** A request is its length and its code. Every other first message is at least as long. */
const REQUEST_BYTES = 8;

function readRequest(client: Socket): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const fail = () => reject(new Error("The client has sent no request"));
    const read = () => {
      const request: Buffer | null = client.read(REQUEST_BYTES);
      if (request === null) return;

      client.off("readable", read).off("end", fail).off("close", fail);
      if (request.length === REQUEST_BYTES) resolve(request);
      else fail();
    };
    client.on("readable", read).once("end", fail).once("close", fail);
  });
}

/** Answers a client's requests for encryption, and tells how its handshake begins, if one follows. */
export async function agreeOnTls(client: Socket): Promise<"requested" | "direct" | undefined> {
  let request = await readRequest(client);
  if (request[0] === TLS_HANDSHAKE) {
    client.unshift(request);
    return "direct";
  }

  if (request.readInt32BE(4) === GSS_REQUEST) {
    client.write("N");
    request = await readRequest(client);
  }
  if (request.readInt32BE(4) !== SSL_REQUEST) {
    client.unshift(request);
    return undefined;
  }

  if (client.readableLength > 0) throw new Error("The client has sent data before the handshake");
  client.write("S");
  return "requested";
}

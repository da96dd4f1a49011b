// The handshake, after a request or without one (PostgreSQL 17, "SSL Session Encryption").
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import type { LoginPolicy } from "./authentication.ts";
import { protocolViolation } from "./channel.ts";

export const ALPN_PROTOCOL = "postgresql";
export const FIRST_WITH_DIRECT_TLS = 17;

/** Runs the server's side of a handshake. A direct one must name the protocol, as nothing else has. */
export async function acceptTls(
  { tls, directTls }: LoginPolicy,
  socket: Socket,
  isDirect: boolean,
): Promise<TLSSocket> {
  const secured = await (isDirect ? directTls : tls)!.accept(socket).catch(() => {
    throw protocolViolation("could not accept SSL connection");
  });
  if (!isDirect || secured.alpnProtocol === ALPN_PROTOCOL) return secured;

  secured.destroy();
  throw protocolViolation(`a direct SSL connection must ask for "${ALPN_PROTOCOL}" by ALPN`);
}

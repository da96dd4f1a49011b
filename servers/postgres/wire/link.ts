import type { TLSSocket } from "node:tls";
import type { Link } from "../state/client.ts";

export function linkOf(socket: TLSSocket): Link {
  return {
    client: { address: socket.remoteAddress!, port: socket.remotePort! },
    server: { address: socket.localAddress!, port: socket.localPort! },
    ...socket.encrypted &&
      { tls: { version: socket.getProtocol(), cipher: socket.getCipher().name } },
  };
}

import type { TLSSocket } from "node:tls";

/** The two ends of a TCP connection, and its encryption. */
export interface Link {
  client: { address: string; port: number };
  server: { address: string; port: number };
  tls?: { version: string | null; cipher: string };
}

export function linkOf(socket: TLSSocket): Link {
  return {
    client: { address: socket.remoteAddress!, port: socket.remotePort! },
    server: { address: socket.localAddress!, port: socket.localPort! },
    ...socket.encrypted &&
      { tls: { version: socket.getProtocol(), cipher: socket.getCipher().name } },
  };
}

/** A connection to PostgreSQL with TLS. */
import { openTransport } from "../../../orm/wire/internal.ts";
import type { ServerSocket } from "../../../orm/postgres/mod.ts";
import { connect, type Process, type Socket } from "../_process.ts";
import { readClientTls } from "../_tls.ts";
import type { Target } from "./connection.ts";

/**
 * Returns nothing if no server is there.
 *
 * @throws {ConnectError} If the server has no TLS, or its certificate is not trusted.
 */
export async function connectWithTls(
  process: Process,
  { login, host, endpoint }: Target,
): Promise<(Socket & { peerCertificate: Uint8Array | undefined }) | undefined> {
  if (endpoint === undefined) return undefined;
  const { sslmode, sslrootcert: authority, sslcert: certificate, sslkey } = login;
  const { authorities, cert, key } = await readClientTls(process, {
    authority: authority === "system" ? undefined : authority,
    certificate,
    key: sslkey,
  });

  const transport = await openTransport({
    host: login.host ?? host,
    hostAddress: endpoint.hostname,
    port: endpoint.port,
    sslMode: sslmode === "verify-ca" || sslmode === "verify-full" ? sslmode : "require",
    ...authorities && { caCertificates: [...authorities] },
    ...cert && key && { certificate: cert, privateKey: key },
  }, process.signal);

  const stream: ServerSocket = {
    read: (into) => transport.read(into as Uint8Array<ArrayBuffer>),
    write: (bytes) => transport.write(bytes as Uint8Array<ArrayBuffer>).then(() => bytes.length),
    close: () => transport.close(),
  };
  const socket = await connect({ ...endpoint, open: () => stream }, process.signal);
  return socket && { ...socket, peerCertificate: transport.peerCertificate };
}

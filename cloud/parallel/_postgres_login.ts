import { type ByteStream, closeStream, writeAll } from "../../_internal/net/byte_stream.ts";
import { dial } from "../../_internal/net/dial.ts";
import { startSession } from "../../orm/wire/internal.ts";
import { HOSTNAME } from "../host/container_spec.ts";
import { loginOf, type PostgresSettings } from "../services/postgres/definition.ts";

/**
 * Opens a session like a client's on a fork, and returns its stream once that is ready for a query. We lack the
 * client's password, so the server's own user stands in for a role that needs one.
 */
export async function logIn(
  port: number,
  server: PostgresSettings,
  startup: ReadonlyMap<string, string>,
): Promise<ByteStream | undefined> {
  const { user: owner, password } = loginOf(server);
  const { user = owner, database = user, ...settings } = Object.fromEntries(startup);

  for (const role of new Set([user, owner])) {
    const stream = await dial({ hostname: HOSTNAME, port }).catch(() => undefined);
    if (stream === undefined) return undefined;

    const transport = {
      read: (buffer: Uint8Array) => stream.read(buffer),
      write: (bytes: Uint8Array) => writeAll(stream, bytes),
      close: () => closeStream(stream),
      peerCertificate: undefined,
      encrypted: false,
    };
    const login = { user: role, password, database, settings, allowCleartextPassword: true };
    if (await startSession(transport, login).then(() => true, () => false)) return stream;
    closeStream(stream);
  }
  return undefined;
}

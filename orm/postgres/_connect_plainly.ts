import { connectToFirst } from "../wire/hosts.ts";
import { ensureSettings } from "../wire/local_settings.ts";
import { logIn } from "../wire/login.ts";
import { PLAIN_TYPES } from "../wire/plain_types.ts";
import { BasicConnection } from "../wire/basic_connection.ts";
import type { ConnectionOptions } from "../wire/options.ts";

/** Opens a connection that has only what the ORM needs, and decodes only plain values. */
export function connectPlainly(options: ConnectionOptions): Promise<BasicConnection> {
  return connectToFirst(
    options,
    async (server) => ensureSettings(new BasicConnection(await logIn(server), PLAIN_TYPES), server),
  );
}

import { importOutsideContext } from "../../_internal/async_context.ts";
import type { PostgresConnection } from "./connection.ts";
import type { ConnectionOptions } from "./options.ts";

let loaded: typeof import("./connection.ts") | undefined;

/** Connects to a server. The first call loads the protocol, which a program on SQLite never needs. */
export async function connect(
  target: ConnectionOptions,
  options: { signal?: AbortSignal } = {},
): Promise<PostgresConnection> {
  loaded ??= await importOutsideContext(() => import("./connection.ts"));
  return await loaded.PostgresConnection.connect(target, options);
}

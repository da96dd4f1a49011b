import type { BorrowedAddress } from "../common/net/borrowed_listener.ts";
import { BORROWED } from "./_engines.ts";
import type { RedisServerOptions } from "./options.ts";
import { RedisServer } from "./server.ts";

/** Starts a server that does not listen. Its clients come through `GREETERS`. */
export function startBehind(
  options: RedisServerOptions,
  address: BorrowedAddress,
): Promise<RedisServer> {
  BORROWED.set(options, address);
  return RedisServer.start(options);
}

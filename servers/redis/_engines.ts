import type { BorrowedAddress } from "../common/net/borrowed_listener.ts";
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import type { Engine } from "./_engine.ts";

/** The state of each `RedisServer`, for the parts of the package that give a server another role. */
export const ENGINES: WeakMap<object, Engine> = new WeakMap();

/**
 * The function with which each `RedisServer` takes a client, for the parts of the package that listen for it. An
 * early client has come while the server was loading.
 */
export const GREETERS: WeakMap<object, (client: ByteStream, isEarly?: boolean) => void> =
  new WeakMap();

/** The address of each server that is not to listen, by the options with which it is started. */
export const BORROWED: WeakMap<object, BorrowedAddress> = new WeakMap();

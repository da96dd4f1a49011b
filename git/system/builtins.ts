/**
 * Lazy access to the Node built-ins that are slow to load: a command that needs none of them
 * starts in half the time.
 *
 * @module
 */
import type * as Crypto from "node:crypto";
import type * as Zlib from "node:zlib";
import type * as Url from "node:url";
import type * as AsyncHooks from "node:async_hooks";
import { requireBuiltIn } from "../../_internal/built_in.ts";

const TASK = "use Git";

let zlibModule: typeof Zlib | undefined;
let cryptoModule: typeof Crypto | undefined;

/** `node:zlib`. */
export function zlib(): typeof Zlib {
  return zlibModule ??= requireBuiltIn("node:zlib", TASK);
}

/** `node:crypto`. */
export function nodeCrypto(): typeof Crypto {
  return cryptoModule ??= requireBuiltIn("node:crypto", TASK);
}

/** `node:async_hooks`. */
export function asyncHooks(): typeof AsyncHooks {
  return requireBuiltIn("node:async_hooks", TASK);
}

/** `node:url`. */
export function nodeUrl(): typeof Url {
  return requireBuiltIn("node:url", TASK);
}

/** Whether `node:zlib` is in memory already. */
export function zlibLoaded(): boolean {
  return zlibModule !== undefined;
}

/** Whether `node:crypto` is in memory already. */
export function cryptoLoaded(): boolean {
  return cryptoModule !== undefined;
}

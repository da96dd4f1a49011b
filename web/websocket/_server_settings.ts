/** Checks the options of a server's WebSockets, without loading the protocol. */
import {
  checkLimits,
  checkOptions,
  either,
  oneOf,
  type OptionRules,
} from "../../_internal/options.ts";
import { LIMITS } from "../_options.ts";
import { compressionOf } from "./_extension.ts";
import { DEFAULT_WEBSOCKET_LIMITS } from "./_limits.ts";
import type { WebSocketCompression, WebSocketLimits, WebSocketServerOptions } from "./types.ts";

const RULES: OptionRules<WebSocketServerOptions> = {
  origins: either(oneOf("*"), "strings", "function"),
  protocols: "strings",
  compression: either("boolean", "object"),
  limits: "object",
  onError: "function",
};

/** Checked options, with the defaults of their limits and their compression. */
export interface ServerSettings {
  readonly options: WebSocketServerOptions;
  readonly limits: WebSocketLimits;
  readonly compression: WebSocketCompression | undefined;
}

/**
 * @throws {TypeError} If an option is unknown.
 * @throws {RangeError} If a limit or a window size is out of range.
 */
export function serverSettingsOf(given: WebSocketServerOptions): ServerSettings {
  const options = checkOptions("a WebSocket", given, RULES);
  return {
    options,
    limits: checkLimits("a WebSocket's limits", DEFAULT_WEBSOCKET_LIMITS, options.limits, LIMITS),
    compression: compressionOf(options.compression ?? false),
  };
}

/** The rules of the options of channels and calls. */
import { CLIENT_TLS_RULES } from "../../_internal/net/dial.ts";
import {
  checkOptions,
  type CustomRule,
  either,
  oneOf,
  type OptionPolicy,
} from "../../_internal/options.ts";
import type { GrpcChannelOptions } from "./channel.ts";

export const COMPRESSION: CustomRule = oneOf("identity", "gzip", "deflate", "zstd");

/** Only `false` and `undefined` mean plain text: `null` counts as `true`. */
const TLS: CustomRule = {
  ...either("boolean", "object"),
  convert: (value) => value === 1 || value === "true" ? true : value,
};

export const CHANNEL_RULES = {
  tls: either(TLS, "null"),
  serverName: "string",
  http2Limits: "object",
  connectTimeoutMs: "positive",
} as const;

/** Checks the `tls` of options whose other members are checked already. */
export function withCheckedTls<Options extends GrpcChannelOptions>(options: Options): Options {
  const { tls } = options;
  if (typeof tls !== "object") return options;
  return {
    ...options,
    tls: tls === null || checkOptions("the tls of a channel", tls, CLIENT_TLS_RULES),
  };
}

const DATE: CustomRule = {
  expected: "a Date",
  test: (value) => typeof (value as Date | null)?.getTime === "function",
};

export const CALL_RULES = {
  metadata: "object",
  credentials: "function",
  deadline: either(DATE, "number"),
  timeoutMs: "number",
  signal: "signal",
  waitForReady: "boolean",
  key: "string",
  compression: COMPRESSION,
  onMetadata: "function",
  onStatus: "function",
} as const;

/** Every fault in the options of a call, or in a service config, is a `TypeError`. */
export const TYPE_ERRORS: OptionPolicy = { error: (message) => new TypeError(message) };

/** The rules and policies that the options of several parts of this module share. */
import { type CustomRule, integer, oneOf, type OptionPolicy } from "../_internal/options.ts";

/** An integer of at least `least`. Any other value, of whatever type, is a `RangeError`. */
export function whole(least: number): CustomRule {
  return { ...integer(least), convert: () => NaN };
}

/** Any `HeadersInit`. */
export const HEADERS: CustomRule = {
  expected: "headers",
  test: (value) => typeof value === "object" && value !== null && !ArrayBuffer.isView(value),
};

/** The options for paths, which a `Router`, an `App` and a `CoreApp` all take. */
export const PATH_RULES = {
  trailingSlash: oneOf("strict", "redirect", "ignore"),
  literalColons: "boolean" as const,
};

/** The options that an `App` and a `CoreApp` both take. */
export const APP_RULES = {
  ...PATH_RULES,
  logError: "function" as const,
  fallbackAddress: { expected: "an IP address", test: isIpAddress },
};

/** For limits: an unknown name is a `TypeError`, and a wrong value a `RangeError`. */
export const LIMITS: OptionPolicy = {
  error: (message, fault) => fault === "name" ? new TypeError(message) : new RangeError(message),
};

/** Asks the URL parser, since `parseIp()` would add to the bundle of every application. */
function isIpAddress(value: unknown): boolean {
  if (typeof value !== "string") return false;
  // An IPv6 address may end in an IPv4 address.
  return URL.canParse(`ws://[${value.replace(/^(?=\d+\.)/, "::")}]`);
}

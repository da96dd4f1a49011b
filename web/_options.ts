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

/** The options for paths, which a `Router` and an `App` both take. */
export const PATH_RULES = {
  trailingSlash: oneOf("strict", "redirect", "ignore"),
};

/** For limits: an unknown name is a `TypeError`, and a wrong value a `RangeError`. */
export const LIMITS: OptionPolicy = {
  error: (message, fault) => fault === "name" ? new TypeError(message) : new RangeError(message),
};

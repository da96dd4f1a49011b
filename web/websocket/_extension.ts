/** How two ends agree on permessage-deflate: RFC 7692, section 7.1. */
import { checkOptions, integer, type OptionRules } from "../../_internal/options.ts";
import { trimBlanks } from "../request/headers.ts";
import type { WebSocketCompression } from "./types.ts";

const RULES: OptionRules<WebSocketCompression> = {
  serverNoContextTakeover: "boolean",
  clientNoContextTakeover: "boolean",
  serverMaxWindowBits: integer(8, 15),
  clientMaxWindowBits: integer(8, 15),
  thresholdBytes: "nonNegative",
};

export const MAX_WINDOW_BITS = 15;
const NAME = "permessage-deflate";
const BITS = /^(?:[89]|1[0-5])$/;
const FLAGS = new Map(
  [
    ["server_no_context_takeover", "serverNoContextTakeover"],
    ["client_no_context_takeover", "clientNoContextTakeover"],
  ] as const,
);
const WINDOWS = new Map(
  [
    ["server_max_window_bits", "serverMaxWindowBits"],
    ["client_max_window_bits", "clientMaxWindowBits"],
  ] as const,
);

/** Checks the option `compression`; `undefined` where it is off. */
export function compressionOf(
  given: boolean | WebSocketCompression,
): WebSocketCompression | undefined {
  if (typeof given === "boolean") return given ? {} : undefined;
  return checkOptions("compression", given, RULES);
}

/** Reads an offer or a response; `undefined` if it is invalid or for another extension. */
function parse(text: string, isOffer: boolean): WebSocketCompression | undefined {
  const [extension, ...parameters] = text.split(";").map(trimBlanks);
  if (extension !== NAME) return undefined;
  const found: WebSocketCompression = {};
  for (const parameter of parameters) {
    const [, name, , value] = /^(\w+)(?:[\t ]*=[\t ]*("?)(\d+)\2)?$/.exec(parameter) ?? [];
    const flag = FLAGS.get(name as never);
    const window = WINDOWS.get(name as never);
    const bits = value ?? (isOffer && window === "clientMaxWindowBits" ? `${MAX_WINDOW_BITS}` : "");
    if (flag && !(flag in found) && value === undefined) found[flag] = true;
    else if (window && !(window in found) && BITS.test(bits)) found[window] = Number(bits);
    else return undefined;
  }
  return found;
}

/** The value of `Sec-WebSocket-Extensions`. */
export function formatExtension(parameters: WebSocketCompression): string {
  const parts = [NAME];
  for (const [name, flag] of FLAGS) if (parameters[flag]) parts.push(name);
  for (const [name, bits] of WINDOWS) {
    if (parameters[bits]) parts.push(`${name}=${parameters[bits]}`);
  }
  return parts.join("; ");
}

/** A client's offer, which always lets the server limit the client's window. */
export function formatOffer(own: WebSocketCompression): string {
  return formatExtension(own) + (own.clientMaxWindowBits ? "" : "; client_max_window_bits");
}

function merge(own: WebSocketCompression, peer: WebSocketCompression): WebSocketCompression {
  const both = { ...own, ...peer };
  for (const bits of WINDOWS.values()) {
    if (own[bits] && peer[bits]) both[bits] = Math.min(own[bits], peer[bits]);
  }
  return both;
}

/** The terms on which a server takes the first offer that it can; `undefined` if there is none. */
export function acceptOffer(
  own: WebSocketCompression,
  offers: string,
): WebSocketCompression | undefined {
  const offer = offers.split(",").map((text) => parse(text, true)).find(Boolean);
  if (offer === undefined) return undefined;
  const agreed = merge(own, offer);
  // Section 7.1.2.2: only a client that named this parameter understands it.
  if (!offer.clientMaxWindowBits) delete agreed.clientMaxWindowBits;
  return agreed;
}

/** The terms of a server's response; `undefined` if they do not fit the offer. */
export function acceptResponse(
  own: WebSocketCompression,
  text: string,
): WebSocketCompression | undefined {
  const response = parse(text, false);
  if (response === undefined) return undefined;
  const { serverMaxWindowBits = MAX_WINDOW_BITS, serverNoContextTakeover } = response;
  if (own.serverNoContextTakeover && !serverNoContextTakeover) return undefined;
  if (serverMaxWindowBits > (own.serverMaxWindowBits ?? MAX_WINDOW_BITS)) return undefined;
  return merge(own, response);
}

/** The options of an application, and their check. */
import type { Log } from "../_internal/log.ts";
import { checkOptions, type OptionRules } from "../_internal/options.ts";
import { PATH_RULES } from "./_options.ts";
import type { Context } from "./context.ts";
import type { ForwardedHeader } from "./request/trusted_proxies.ts";
import { MATCHER } from "./routing/compiled_matcher.ts";
import type { RouterOptions } from "./routing/route_set.ts";

const RULES: OptionRules<AppOptions> = {
  ...PATH_RULES,
  logError: "function",
  fallbackAddress: { expected: "an IP address", test: isIpAddress },
  matcher: MATCHER,
  log: "log",
  maxInflatedBytes: "nonNegative",
  cookieKeys: "array",
  trustedProxies: "array",
  forwardedHeaders: "strings",
};
const POLICY = {
  guards: ["cookieKeys", "trustedProxies"],
  advice: {
    strict: 'For strict: false, write trailingSlash: "ignore".',
    router: "Leave it out: one router takes every pattern.",
    getPath: "To route by host, make an App for each, and choose among them in a fetch handler.",
  },
};

/**
 * Options of an {@linkcode App}.
 *
 * @category Application
 */
export interface AppOptions extends RouterOptions {
  /**
   * Receives each error that became a 500 or broke a stream, instead of `log`.
   *
   * @default {errors go to `log`}
   */
  logError?: (error: unknown, context: Context) => void;
  /**
   * Receives the errors that became a 500 or broke a stream, as structured entries; see
   * {@linkcode consoleLog}.
   *
   * @default {standard error}
   */
  log?: Log;
  /**
   * The maximum size of a compressed request body (gzip, deflate or brotli) after decompression, in
   * bytes. A larger one gets 413. Handlers read it as if it had been sent uncompressed.
   *
   * @default {104857600}
   */
  maxInflatedBytes?: number;
  /**
   * Keys for signed cookies, of at least 16 characters. The first signs, and all of them verify. To
   * rotate keys, put the new one first, and remove the old one when its cookies have expired.
   *
   * @default {none: cookies cannot be signed}
   */
  cookieKeys?: readonly string[];
  /**
   * Addresses of the proxies in front, for servers that lack this option. The client's address,
   * scheme and host that they forward then appear in `c.info` and `c.url`. See the option of
   * `serve()`.
   *
   * @default {no proxy is trusted}
   */
  trustedProxies?: readonly string[];
  /**
   * The headers that the trusted proxies write. A proxy passes the others on as a client has sent
   * them, so they are ignored.
   *
   * @default {all four}
   */
  forwardedHeaders?: readonly ForwardedHeader[];
  /**
   * The IP address of a peer whose own is unknown, as in a bare `app.fetch(request)`. Anyone who can
   * reach the application that way gets this address's rights. Use it in tests, or if only your proxy
   * can reach the server.
   *
   * @default {none: such a peer reads `0.0.0.0`, and whatever needs its address responds with 500}
   */
  fallbackAddress?: string;
}

/** The default limit on a compressed request's size after decompression. */
export const MAX_INFLATED_BYTES = 104_857_600;

/** Returns the options, or throws if one is unknown or has a wrong value. */
export function checkAppOptions(options: AppOptions): AppOptions {
  return checkOptions("App", options, RULES, POLICY);
}

/** Whether the URL parser takes a value for an IP address. */
function isIpAddress(value: unknown): boolean {
  if (typeof value !== "string") return false;
  // An IPv6 address may end in an IPv4 address.
  return URL.canParse(`ws://[${value.replace(/^(?=\d+\.)/, "::")}]`);
}

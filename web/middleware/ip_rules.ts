import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { IpRanges } from "../request/ip_ranges.ts";
import type { Middleware } from "../context.ts";
import { hostnameOf, UNKNOWN_ADDRESS, unknownAddressError } from "../request/connection_of.ts";
import { HttpError } from "../http_error.ts";
import { withEffects } from "./effects.ts";

const RULES: OptionRules<IpRulesOptions> = { allow: "array", deny: "array" };
const POLICY = { guards: ["allow", "deny"], aliases: { allowList: "allow", denyList: "deny" } };

/**
 * Options of {@linkcode ipRules}: addresses, ranges in CIDR form, `loopback`, `linklocal`,
 * `private`.
 *
 * @category Middleware
 */
export interface IpRulesOptions {
  /** The addresses that are admitted; all by default. */
  allow?: readonly string[];
  /** The addresses that are refused, even if `allow` includes them. @default {none} */
  deny?: readonly string[];
}

/**
 * Refuses clients by their address with 403. Behind a proxy, list it in `trustedProxies` of the
 * server or the application. Otherwise every client appears to have the proxy's address. If the
 * address is unknown, the response is a 500.
 *
 * @example
 * ```ts
 * import { App, ipRules } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.use("/admin/*", ipRules({ allow: ["10.0.0.0/8"] }));
 * assertEquals((await app.request("/admin/")).status, 403);
 * ```
 *
 * @throws {TypeError} If there is no rule, or an entry is not an address.
 *
 * @category Middleware
 */
export function ipRules(options: IpRulesOptions): Middleware {
  if (typeof options === "function") {
    throw new TypeError("Cannot use ipRules() with a function: write ipRules({ allow, deny })");
  }
  options = checkOptions("ipRules()", options, RULES, POLICY);
  if (options.allow === undefined && options.deny === undefined) {
    throw new TypeError("Cannot use ipRules(): there is neither allow nor deny");
  }
  const allow = options.allow && new IpRanges("ipRules()", options.allow);
  const deny = new IpRanges("ipRules()", options.deny ?? []);

  // A client on a Unix socket has no address, so it matches no allowed range.
  const admits = (address: string) => !deny.has(address) && (allow?.has(address) ?? true);

  return withEffects<Middleware>({ statuses: [403] }, (c, next) => {
    const address = hostnameOf(c.info.remoteAddr);
    if (address === UNKNOWN_ADDRESS) throw unknownAddressError("ipRules()");
    if (!admits(address)) throw new HttpError(403);
    return next();
  });
}

import { warnOnce } from "../../_internal/warn_once.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { IpRanges } from "../request/ip_ranges.ts";
import type { Middleware } from "../context.ts";
import { HostConnection, hostnameOf, UNKNOWN_ADDRESS } from "../request/connection_of.ts";
import { trackConnections } from "../request/running_requests.ts";
import type { ConnectionInfo } from "../handler.ts";
import { HttpError } from "../http_error.ts";
import { withEffects } from "./effects.ts";

const RULES: OptionRules<IpRulesOptions> = { allow: "array", deny: "array" };
const NO_ADDRESS = "Cannot use ipRules(): this host does not tell the client's address. " +
  "A wrapper must pass on both arguments: app.fetch(request, info)";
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
 * server or the application. Otherwise every client appears to have the proxy's address.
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
  // Such rules still admit a bare `app.fetch(request)`, as in a test.
  const deniesOnlyRemote = allow === undefined && !deny.has("127.0.0.1");
  const warn = warnOnce("GROUNDWORK_UNKNOWN_ADDRESS");
  trackConnections();

  // A client on a Unix socket has no address, so it matches no allowed range.
  const admits = (address: string) => !deny.has(address) && (allow?.has(address) ?? true);
  const admitsUnknown = (info: ConnectionInfo): boolean => {
    if (info.env !== undefined) throw new TypeError(NO_ADDRESS);
    warn(NO_ADDRESS);

    const host = info instanceof HostConnection ? info : undefined;
    if (host?.claimedAddress !== undefined && !admits(host.claimedAddress)) return false;

    const peers = host?.possiblePeers().map(hostnameOf) ?? [UNKNOWN_ADDRESS];
    return peers.every(admits) && (deniesOnlyRemote || !peers.includes(UNKNOWN_ADDRESS));
  };

  return withEffects<Middleware>({ statuses: [403] }, (c, next) => {
    const address = hostnameOf(c.info.remoteAddr);
    const isAdmitted = address === UNKNOWN_ADDRESS ? admitsUnknown(c.info) : admits(address);
    if (!isAdmitted) throw new HttpError(403);
    return next();
  });
}

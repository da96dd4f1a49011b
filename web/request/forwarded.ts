/** Requests behind a proxy, as if there were none. */
import type { ConnectionInfo } from "../handler.ts";
import { withUrl } from "../server/http1_request.ts";
import { hostnameOf, UNKNOWN_ADDRESS, unknownAddressError } from "./connection_of.ts";
import type { TrustedProxies } from "./trusted_proxies.ts";

/**
 * The request and its connection as a trusted proxy tells of them.
 *
 * @throws {TypeError} If there are forwarding headers, but the peer is unknown.
 */
export function forwarded(
  proxies: TrustedProxies,
  request: Request,
  info: ConnectionInfo,
): [Request, ConnectionInfo] {
  const field = (name: string) => request.headers.get(name);
  const told = proxies.read(info.remoteAddr, field);
  if (told === undefined) {
    if (hostnameOf(info.remoteAddr) === UNKNOWN_ADDRESS) checkNotForwarded(proxies, field);
    return [request, info];
  }

  const secure = told.protocol === undefined ? info.secure ?? false : told.protocol === "https";
  const own = {
    remoteAddr: { value: told.address ?? info.remoteAddr },
    secure: { value: secure },
  };
  const { url } = request;
  const start = url.indexOf("://") + 3;
  const path = url.indexOf("/", start);
  const host = told.host ?? url.slice(start, path < 0 ? undefined : path);
  const protocol = told.protocol ?? url.slice(0, start - 3);
  return [
    withUrl(request, `${protocol}://${host}${path < 0 ? "/" : url.slice(path)}`),
    // The rest belongs to the connection, whose methods need their own object.
    new Proxy(info, {
      get: (target, name) => {
        if (Object.hasOwn(own, name)) return own[name as keyof typeof own].value;
        const value = Reflect.get(target, name, target);
        return typeof value === "function" ? value.bind(target) : value;
      },
    }),
  ];
}

/** An unknown peer may be a proxy or a stranger, so its headers can be neither believed nor ignored. */
function checkNotForwarded(proxies: TrustedProxies, field: (name: string) => string | null): void {
  const { address, protocol, host } = proxies.readUnchecked(field);
  if ((address ?? protocol ?? host) !== undefined) throw unknownAddressError("trustedProxies");
}

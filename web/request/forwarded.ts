/** Requests behind a proxy, as if there were none. */
import type { ConnectionInfo } from "../handler.ts";
import { withUrl } from "../server/http1_request.ts";
import type { TrustedProxies } from "./trusted_proxies.ts";

/** The request and its connection as a trusted proxy tells of them. */
export function forwarded(
  proxies: TrustedProxies,
  request: Request,
  info: ConnectionInfo,
): [Request, ConnectionInfo] {
  const told = proxies.read(info.remoteAddr, (name) => request.headers.get(name));
  if (told === undefined) return [request, info];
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

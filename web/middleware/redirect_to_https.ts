import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import type { Handler } from "../handler.ts";
import { mountPrefixOf } from "../routing/mount.ts";
import { ownHandler } from "../../_internal/net/request_stand_in.ts";

const RULES: OptionRules<RedirectToHttpsOptions> = { port: "port" };

/**
 * Options of {@linkcode redirectToHttps}.
 *
 * @category Middleware
 */
export interface RedirectToHttpsOptions {
  /**
   * The port of the HTTPS server.
   *
   * @default {443}
   */
  port?: number;
}

/**
 * A handler for the server on port 80 that redirects every request to the same URL with HTTPS, with
 * 308, which keeps method and body.
 *
 * @example
 * ```ts ignore
 * import { App, redirectToHttps, serve } from "@groundwork/std/web";
 *
 * const tls = { certFile: "/etc/ssl/site.pem", keyFile: "/etc/ssl/site.key" };
 * serve({ hostname: "0.0.0.0", port: 443, tls }, new App());
 * serve({ hostname: "0.0.0.0", port: 80 }, redirectToHttps());
 * ```
 *
 * @example With another port
 * ```ts
 * import { redirectToHttps, serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = serve({ port: 0, hostname: "127.0.0.1" }, redirectToHttps({ port: 8443 }));
 * const response = await fetch(`${server.url}/cart`, { redirect: "manual" });
 * await response.body?.cancel();
 * assertEquals(response.headers.get("location"), "https://127.0.0.1:8443/cart");
 * ```
 *
 * @category Middleware
 */
export function redirectToHttps(options: RedirectToHttpsOptions = {}): Handler {
  options = checkOptions("redirectToHttps()", options, RULES);
  const { port = 443 } = options;
  return ownHandler((request) => {
    const url = new URL(request.url);
    url.protocol = "https:";
    url.port = String(port);
    url.pathname = mountPrefixOf(request) + url.pathname;
    return new Response(null, { status: 308, headers: { location: url.href } });
  });
}

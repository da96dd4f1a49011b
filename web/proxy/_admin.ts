/** The handler of the command's admin port: metrics, statistics and purging. */
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { SiteGuard } from "../../_internal/net/site_guard.ts";
import { App } from "../app.ts";
import { type Handler, HttpError, type Middleware } from "../internal.ts";
import { bearerAuth } from "../middleware/internal.ts";
import type { Metrics } from "../telemetry/internal.ts";
import type { AdminConfig } from "./_config.ts";
import type { ReverseProxy } from "./proxy.ts";

/** @throws {TypeError} If the token is unusable. */
export function adminGuard({ token }: AdminConfig): Middleware {
  refuseLiteralSecrets("admin", { token });
  if (token !== undefined) return bearerAuth({ token });
  const guard = new SiteGuard({ browsers: "refused", hostname: "127.0.0.1" });
  return (c, next) => {
    if (guard.check(c.lazyReq) === undefined) return next();
    throw new HttpError(403, "The admin port takes no requests from web pages");
  };
}

export function adminHandler(config: AdminConfig, metrics: Metrics, proxy: ReverseProxy): Handler {
  const app = new App().use(adminGuard(config));
  app.get("/metrics", (c) => metrics.fetch(c.lazyReq));
  app.get("/stats", (c) => c.json(proxy.stats()));
  app.post("/purge", (c) => {
    const [[name, value] = ["", ""], ...others] = c.url.searchParams;
    if (others.length > 0) throw new HttpError(400, "Give only one of route, prefix and all");
    if (name === "route") {
      if (!proxy.purgeRoute(value)) throw new HttpError(404, "No such route: /stats lists them");
    } else if (name === "prefix" && /^https?:\/\//.test(value)) proxy.purge(value);
    else if (name === "all" && value === "") proxy.purge();
    else throw new HttpError(400, "Give ?route=HOST/PATH, ?prefix=URL or ?all");
    return c.body(null, 204);
  });
  return app.fetch;
}

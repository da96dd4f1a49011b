import type { Log } from "../../_internal/log.ts";
import type { PlatformApi } from "./api.ts";
import type { Handler } from "./contract.ts";
import type { GitOps } from "./manifest/gitops.ts";
import type { PlatformMetrics } from "./mesh/metrics.ts";

export interface Routes {
  handle: Handler;
  close(): Promise<void>;
}

/** Returns what the API port serves beside gRPC. Git and the console are loaded when they are first asked for. */
export function httpRoutes(
  folder: string,
  api: PlatformApi,
  metrics: PlatformMetrics,
  log: Log,
): Routes {
  let git: Promise<GitOps> | undefined, page: Promise<Handler> | undefined;
  return {
    async handle(request) {
      const { pathname } = new URL(request.url);
      if (pathname.startsWith("/git/")) {
        git ??= import("./manifest/gitops.ts").then(({ createGitOps }) =>
          createGitOps({ folder: `${folder}/git`, api, log })
        );
        return await (await git).handle(request);
      }
      if (/^\/console(?:$|\/|-api\/)/.test(pathname)) {
        page ??= import("./console/handler.ts").then(({ consoleHandler }) => consoleHandler(api));
        return await (await page)(request);
      }
      return await metrics.handle(request) ??
        new Response("Nothing is served at this path\n", { status: 404 });
    },
    async close() {
      await git?.then((git) => git.close(), () => {});
    },
  };
}

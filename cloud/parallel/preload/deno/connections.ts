/** Redirects the functions of `Deno` that connect. */
import { wrapMethod } from "../wrappers.ts";
import { bareHost } from "./hosts.ts";
import { addressOf, withAddress } from "./requests.ts";
import type { Address, Router } from "./router.ts";

type Options = Partial<Deno.ConnectOptions & { path: string }>;

function redirectConnect(name: "connect" | "connectTls", router: Router): void {
  const isTls = name === "connectTls";

  wrapMethod(Deno, name, (connect) => {
    async function connectByPath(options: Options): Promise<unknown> {
      const target = router.follow({ path: options.path! });
      if (target instanceof Error) throw new Deno.errors.ConnectionRefused(target.message);
      return await connect(target ? { hostname: target.host, port: target.port } : options);
    }

    return async (given, ...rest) => {
      const options = given as Options | undefined;
      if (typeof options?.path === "string") return await connectByPath(options);
      if (options?.port === undefined || (options.transport ?? "tcp") !== "tcp") {
        return await connect(given, ...rest);
      }

      const written: Address = {
        host: bareHost(String(options.hostname ?? "127.0.0.1")),
        port: Math.trunc(Number(options.port)),
      };
      const target = router.needsLookup(written)
        ? await router.routeName(written, isTls)
        : router.route(written, isTls);
      const redirected = target && { ...options, hostname: target.host, port: target.port };
      return await connect(redirected ?? given, ...rest);
    };
  });
}

export function redirectConnections(router: Router): void {
  redirectConnect("connect", router);
  redirectConnect("connectTls", router);

  wrapMethod(Deno, "openKv", (open) => async (path, ...rest) => {
    const url = typeof path === "string" && /^https?:/.test(path) ? URL.parse(path) : null;
    const target = url && router.route(addressOf(url), url.protocol === "https:");
    return await open(target ? withAddress(url!, target) : path, ...rest);
  });
}

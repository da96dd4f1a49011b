/** Binds a server of `node:net` before the call returns, as `Deno.listen()` does. */
import type { Server } from "node:net";
import { requireBuiltIn } from "../built_in.ts";
import { isDeno } from "../runtime.ts";

/** Node.js tells here why it cannot bind, before the `error` event. It does so from 20.16 on. */
const FAILURES = "tracing:net.server.listen:error";

const BACKLOG = 511;

type Found = (error: null, ...result: unknown[]) => void;

function familyOf(address: string): number {
  return requireBuiltIn("node:net", "listen").isIP(address);
}

/** Stands for `dns.lookup()`, which answers only on the next tick, even for an address. */
function lookUpAddress(address: string, ...rest: [Found] | [{ all?: boolean }, Found]): void {
  const found = rest.at(-1) as Found;
  const family = familyOf(address);
  if (rest.length === 2 && rest[0].all) found(null, [{ address, family }]);
  else found(null, address, family);
}

/** Deno's `listen()` does not go through `dns.lookup()`, so its step that binds is called directly. */
function bindOnDeno(server: Server, host: string, port: number): void {
  const binding = server as unknown as {
    _listen2(address: string, port: number, family: number, backlog: number): void;
  };
  binding._listen2(host, port, familyOf(host), BACKLOG);
}

/**
 * Makes a server listen on an IP address or a Unix socket. Bun does that at once, and so does Node.js
 * once it has looked the address up. No other code runs while `dns.lookup()` is replaced.
 *
 * @throws {Error} The system's error, with its `code`.
 */
export function bindNow(
  server: Server,
  place: { host: string; port: number } | { path: string },
): void {
  const dns = requireBuiltIn("node:dns", "listen");
  const { subscribe, unsubscribe } = requireBuiltIn("node:diagnostics_channel", "listen");
  let failure: unknown;
  const record = (message: unknown): void => void (failure = (message as { error: unknown }).error);
  const { lookup } = dns;
  subscribe(FAILURES, record);
  if (!isDeno()) dns.lookup = lookUpAddress as never;
  try {
    if (isDeno() && "host" in place) bindOnDeno(server, place.host, place.port);
    // A worker of `node:cluster` would otherwise ask its primary process.
    else server.listen({ ...place, exclusive: true });
  } finally {
    dns.lookup = lookup;
    unsubscribe(FAILURES, record);
  }
  if (server.listening) return;

  server.on("error", () => {});
  throw failure ?? Object.assign(new Error("listen EADDRINUSE"), { code: "EADDRINUSE" });
}

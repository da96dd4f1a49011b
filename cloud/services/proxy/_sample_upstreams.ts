/** Servers in this process for the console's proxy to balance, each of which can be made to misbehave. */
import { basename } from "@std/path";
import { sleep } from "../../../_internal/time.ts";
import {
  type BalanceStrategy,
  type ByteStream,
  type DialTarget,
  type ReverseProxy,
  type ReverseProxyOptions,
  serveConnection,
  streamPair,
} from "../../../web/mod.ts";

/** `failing` passes its health checks, so only the circuit breaker notices it. */
export const BEHAVIOURS = ["healthy", "slow", "failing", "stopped"] as const;
export type Behaviour = typeof BEHAVIOURS[number];

/** Names only: no socket is opened. */
const UPSTREAMS = [{ url: "unix:app-1", weight: 2 }, { url: "unix:app-2" }, { url: "unix:app-3" }];
const CLIENTS = 8;
const REQUESTS_PER_CLIENT = 5;
export const BURST_REQUESTS = CLIENTS * REQUESTS_PER_CLIENT;
const SLOW_MS = 200;

export class SampleUpstreams {
  readonly behaviours: Map<string, Behaviour> = new Map(
    UPSTREAMS.map(({ url }) => [url, "healthy"]),
  );

  options(balance: BalanceStrategy): ReverseProxyOptions {
    return {
      upstreams: UPSTREAMS,
      balance,
      healthCheck: { path: "/health", intervalMs: 1_000 },
      failureStatuses: [500],
      dial: (target) => this.#dial(target),
    };
  }

  #dial({ address }: DialTarget): ByteStream {
    const behaviour = () => this.behaviours.get(`unix:${basename(address)}`);
    if (behaviour() === "stopped") throw new Error("connection refused");
    const [near, far] = streamPair();
    serveConnection(far, { lazyRequests: true }, async ({ url }) => {
      if (behaviour() === "stopped") far.close();
      if (url.endsWith("/health")) return new Response("ok");
      if (behaviour() === "slow") await sleep(SLOW_MS);
      return new Response(null, { status: behaviour() === "failing" ? 500 : 200 });
    });
    return near;
  }
}

/** Sends requests as several clients would, each with its own address and cookie. */
export async function sendBurst(proxy: ReverseProxy): Promise<void> {
  await Promise.all(Array.from({ length: CLIENTS }, async (_, client) => {
    const remoteAddr = { transport: "tcp", hostname: `192.0.2.${client + 1}`, port: 0 } as const;
    let cookie = "";
    for (let count = 0; count < REQUESTS_PER_CLIENT; count++) {
      const response = await proxy.fetch(
        new Request("http://sample.test/", { headers: { cookie } }),
        { remoteAddr },
      );
      cookie = response.headers.get("set-cookie")?.split(";")[0] ?? cookie;
      await response.body?.cancel();
    }
  }));
}

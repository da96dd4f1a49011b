/** A server for tests on a free port of 127.0.0.1. */
import type { Handler } from "../handler.ts";
import { serve, type TlsOptions } from "../server/http1.ts";
import { http2, type Http2Options } from "./server.ts";

export interface TestServer extends AsyncDisposable {
  readonly port: number;
  /** The errors that handlers threw. */
  readonly errors: unknown[];
  /** Resolves when no connection is open. */
  idle(): Promise<void>;
}

export function startTestServer(
  handler: Handler,
  options: Http2Options & { tls?: TlsOptions; port?: number } = {},
): TestServer {
  const errors: unknown[] = [];
  const { port = 0, tls, ...own } = options;
  const server = serve({
    port,
    http2: http2(own),
    ...(tls === undefined ? {} : { tls }),
    onError(error) {
      errors.push(error);
      return new Response("Internal Server Error", { status: 500 });
    },
  }, handler);
  return {
    port: (server.addr as Deno.NetAddr).port,
    errors,
    async idle() {
      while (server.stats().connections > 0) {
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    },
    async [Symbol.asyncDispose]() {
      await server.close();
    },
  };
}

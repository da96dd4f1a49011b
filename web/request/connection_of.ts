/** The connection of a request, from whatever its host passes to a fetch handler. */
import type { Bindings, ConnectionInfo, ExecutionContext } from "../handler.ts";

/** The address of a client whose host does not tell it. It must not pass for a local one. */
export const UNKNOWN_ADDRESS = "0.0.0.0";

const IN_PROCESS: ConnectionInfo = {
  remoteAddr: { transport: "tcp", hostname: "127.0.0.1", port: 0 },
};

export function connectionOf(
  request: Request,
  env: Bindings | undefined,
  executionCtx: ExecutionContext | undefined,
): ConnectionInfo {
  if (typeof env !== "object" || env === null) {
    return executionCtx ? { ...IN_PROCESS, executionCtx } : IN_PROCESS;
  }
  return "remoteAddr" in env
    ? env as ConnectionInfo
    : new HostConnection(request, env, executionCtx);
}

class HostConnection implements ConnectionInfo {
  readonly #request: Request;
  readonly env: Bindings;
  readonly executionCtx: ExecutionContext | undefined;

  constructor(request: Request, env: Bindings, executionCtx: ExecutionContext | undefined) {
    this.#request = request;
    this.env = env;
    this.executionCtx = executionCtx;
  }

  get remoteAddr(): Deno.NetAddr {
    const request = this.#request;
    // Bun passes its server. Only on Cloudflare is the header not the client's own.
    const address = (request as { cf?: object }).cf
      ? request.headers.get("cf-connecting-ip")
      : this.env.requestIP?.(request)?.address;
    return { transport: "tcp", hostname: address ?? UNKNOWN_ADDRESS, port: 0 };
  }
}

import { CodedError } from "../coded_error.ts";

function codeOf(cause: unknown): ListenError["code"] {
  const code = (cause as { code?: unknown } | undefined)?.code;
  if (cause instanceof Deno.errors.AddrInUse || code === "EADDRINUSE") return "in_use";
  return cause instanceof Deno.errors.PermissionDenied || code === "EACCES" ? "denied" : "failed";
}

/**
 * A server cannot listen on its port or socket. The `cause` is the system's error.
 *
 * @example
 * ```ts
 * import { ListenError, serve } from "@groundwork/std/web";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * await using first = serve({ port: 0, hostname: "127.0.0.1" }, () => new Response());
 * const second = () => serve({ port: first.port, hostname: "127.0.0.1" }, () => new Response());
 * assertEquals(assertThrows(second, ListenError).code, "in_use");
 * ```
 *
 * @category Server
 */
export class ListenError extends CodedError {
  /** `ListenError`. */
  override readonly name = "ListenError";
  /**
   * The kind of failure:
   *
   * - `in_use`: another program is using the address;
   * - `denied`: the operating system forbids listening there;
   * - `failed`: any other cause.
   */
  readonly code: "in_use" | "denied" | "failed";

  /** Makes an error from the system's; a socket's path stands for the hostname. */
  constructor(hostname: string, port: number | undefined, cause: unknown) {
    const code = codeOf(cause);
    const why = { in_use: "it is in use", denied: "the system denies it", failed: String(cause) };
    const place = port === undefined ? hostname : `${hostname}:${port}`;
    super(`Cannot listen on ${place}: ${why[code]}`, { cause });
    this.code = code;
  }
}

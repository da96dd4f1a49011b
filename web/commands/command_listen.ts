/** Where a command's server listens, and whom it admits. */
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { isPortTaken, startOnFreePort } from "../../_internal/net/free_port.ts";
import type { TlsFiles } from "../../_internal/net/server_tls.ts";
import { BASIC_CHALLENGE, Secrets } from "../../_internal/net/secret.ts";

interface Listening {
  port: number;
  portIsAsked: boolean;
  host: string | undefined;
  tls: { cert: string; key: string } | undefined;
}

export const DEFAULT_PORT = 8_080;

/** Returns a function that responds to a request without the password, and to no other. */
export function passwordGuard(password: string): (request: Request) => Response | undefined {
  refuseLiteralSecrets("the server", { password });
  const secrets = new Secrets(password);
  const init = { status: 401, headers: { "www-authenticate": BASIC_CHALLENGE } };
  return ({ headers }) =>
    secrets.authenticate(headers.get("authorization")) === undefined
      ? new Response("Unauthorized\n", init)
      : undefined;
}

/** The options that say where a server listens. */
interface Address {
  port: number;
  hostname: string;
  tls?: TlsFiles;
}

/** Starts a server. A default port that is taken moves to the next free one. */
export async function listen<Server>(
  options: Listening,
  defaultHostname: string,
  startAt: (address: Address) => Server | Promise<Server>,
): Promise<Server> {
  const tls = options.tls && { certFile: options.tls.cert, keyFile: options.tls.key };
  const hostname = options.host ?? defaultHostname;
  let { port } = options;
  const start = (next: number) => {
    port = next;
    return startAt({ port, hostname, ...tls && { tls } });
  };
  try {
    return await startOnFreePort(port, start, {
      tries: options.portIsAsked ? 1 : undefined,
      onTaken: (taken) => console.error(`Port ${taken} is taken, trying ${taken + 1}`),
    });
  } catch (cause) {
    if (!isPortTaken(cause)) throw cause;
    throw new Error(`port ${port} is taken; choose another with --port`, { cause });
  }
}

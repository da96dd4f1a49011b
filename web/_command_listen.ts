/** Where a command's server listens. */
import { isPortTaken, startOnFreePort } from "../_internal/net/free_port.ts";
import type { TlsFiles } from "../_internal/net/server_tls.ts";
import { readPort, UsageError } from "../_internal/cli/command_line.ts";
import type { ServeArguments } from "./cli.ts";

type Listening = Pick<ServeArguments, "port" | "portIsAsked" | "host" | "tls">;

/** @throws {UsageError} For a bad port, or half of the TLS pair. */
export function readListening(
  text: Record<"port" | "host" | "tls-cert" | "tls-key", string | undefined>,
): Listening {
  const port = readPort("port", text.port);
  const { "tls-cert": cert, "tls-key": key } = text;
  if ((cert === undefined) !== (key === undefined)) {
    throw new UsageError("--tls-cert and --tls-key are only of use together");
  }
  return {
    port: port ?? 8080,
    portIsAsked: port !== undefined,
    host: text.host,
    tls: cert !== undefined && key !== undefined ? { cert, key } : undefined,
  };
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

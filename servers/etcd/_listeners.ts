/** Listening and dialling by etcd's URLs: `http`, `https`, `unix` and `unixs`. */
import type { Clock } from "../../_internal/time.ts";
import { type Handler, http2, type Http2Options, serveTls } from "../../web/http2/mod.ts";
import { serve } from "../../web/server/mod.ts";
import { parseAddress, RaftError } from "../../raft/internal.ts";
import { invalidOption } from "./member_options.ts";
import type { EtcdServerOptions } from "./server.ts";

export type Location =
  & { isSecure: boolean }
  & ({ hostname: string; port: number } | { path: string });

export interface Listener {
  /** The URL that was asked for, with the port that was assigned. */
  readonly url: string;
  readonly hostname: string;
  readonly port: number;
  /** Whether the system chose the port. */
  readonly isPortAssigned: boolean;
  close(): Promise<void>;
}

interface ListenOptions {
  tls: EtcdServerOptions["tls"];
  clock: Clock | undefined;
  http2Options: Http2Options | undefined;
}

/** The member has ended all calls by then; this bounds the wait for clients that do not read. */
const SHUTDOWN_TIMEOUT_MS = 1000;

export function parseUrl(url: string): Location {
  const [, scheme, secure, rest] = /^(http|unix)(s?):\/\/(.+?)\/?$/.exec(url) ?? [];
  if (rest === undefined) {
    throw new RaftError("invalid_argument", `"${url}" is not a URL such as http://localhost:2379`);
  }
  return { isSecure: secure === "s", ...(scheme === "unix" ? { path: rest } : parseAddress(rest)) };
}

export async function listen(
  url: string,
  handler: Handler,
  { tls, clock, http2Options }: ListenOptions,
): Promise<Listener> {
  const { isSecure, ...place } = parseUrl(url);
  const shared = {
    lazyRequests: true,
    shutdownTimeoutMs: SHUTDOWN_TIMEOUT_MS,
    ...(clock && { clock }),
    ...(http2Options && { http2: http2(http2Options) }),
  };
  const isPortAssigned = "port" in place && place.port === 0;
  const listening = (
    { hostname, port }: Pick<Listener, "hostname" | "port">,
    close: () => Promise<void>,
  ) => (
    { url: url.replace(/:0\/?$/, `:${port}`), hostname, port, isPortAssigned, close }
  );
  if ("path" in place) {
    if (isSecure) throw invalidOption(`TLS on a Unix socket (${url}) is not supported`);
    const server = serve({ ...shared, ...place, fixedAddress: true }, handler);
    return listening({ hostname: place.path, port: 0 }, () => server.close());
  }
  if (!isSecure) {
    const server = serve({ ...shared, ...place, fixedAddress: true }, handler);
    return listening(server.addr, () => server.close());
  }
  if (tls === undefined) throw invalidOption(`${url} needs a certificate and a key`);
  const { authorities, revocationLists = [] } = tls;
  const server = await serveTls({
    ...shared,
    ...place,
    tls: "certFile" in tls
      ? { certFile: tls.certFile, keyFile: tls.keyFile }
      : { cert: tls.cert, key: tls.key },
    ...(authorities && { clientCertificates: { authorities, revocationLists } }),
  }, handler);
  return listening(server, () => server.close());
}

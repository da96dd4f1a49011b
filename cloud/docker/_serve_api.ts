/** Serves Docker's Engine API for a host, where only this user can reach it. */
import { Buffer } from "node:buffer";
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ListenError } from "../../_internal/net/listen_error.ts";
import { createAuthority, issue } from "../../servers/common/net/private_authority.ts";
import { isWindows } from "../../_internal/platform.ts";
import { serveTls } from "../../web/http2/mod.ts";
import { serve } from "../../web/server/mod.ts";
import { type Api, API_LIMITS } from "../container/api/internal.ts";
import { HOSTNAME } from "../host/container_spec.ts";
import type { Host } from "../host/host.ts";
import type { ServedApi } from "../host/project_stack.ts";
import { CERTIFICATE_FILES, PIPE_PREFIX } from "./_address.ts";
import { serverApi } from "./_server_api.ts";
import { ServerEngine } from "./_server_engine.ts";

/** The path of a Unix socket has room for about 100 bytes. */
const MAX_TEMPORARY_PATH_BYTES = 64;
/** Its clients may follow logs and events for ever. */
const OPTIONS = { limits: API_LIMITS, shutdownTimeoutMs: 0, lazyRequests: true };

/** Makes a private folder among the temporary files, with a path that is short enough for a socket. */
export function makeSocketFolder(): string {
  const make = (parent: string) => mkdtempSync(join(parent, "groundwork-docker-"));
  if (isWindows() || Buffer.byteLength(tmpdir()) <= MAX_TEMPORARY_PATH_BYTES) return make(tmpdir());
  try {
    return make("/tmp");
  } catch {
    // A sandbox may allow only its own temporary folder. The API then gets a port.
    return make(tmpdir());
  }
}

/** Neither a web page nor another user has the client's certificate, which is in the private folder. */
async function serveOnPort(folder: string, handler: Api[1]): Promise<ServedApi> {
  const authority = createAuthority();
  const own = issue(authority, { name: "engine", id: "engine", hosts: [HOSTNAME, "localhost"] });
  const texts = { ca: authority.cert, ...issue(authority, { name: "client", id: "client" }) };

  const certificates = join(folder, "certificates");
  mkdirSync(certificates, { mode: 0o700 });
  for (const [part, name] of Object.entries(CERTIFICATE_FILES)) {
    writeFileSync(join(certificates, name), texts[part as keyof typeof texts], { mode: 0o600 });
  }

  const tls = { ...own, authorities: [authority.cert] };
  const server = await serveTls({ ...OPTIONS, hostname: HOSTNAME, port: 0, tls }, handler);
  return {
    address: { port: server.port, certificates },
    [Symbol.asyncDispose]: () => server.close(),
  };
}

/**
 * Listens on a Unix socket in a private folder, or on Windows on a named pipe. Where that is refused, as in
 * some sandboxes, it listens on a port.
 *
 * @param warn Takes lines for the user, such as the name of an image that we lack.
 */
export async function serveApi(
  host: Host,
  folder: string,
  warn: (line: string) => void,
): Promise<ServedApi> {
  const [, handler] = serverApi(new ServerEngine(host, warn), folder, warn);
  const path = isWindows()
    ? `${PIPE_PREFIX}groundwork-docker-${crypto.randomUUID()}`
    : join(folder, "docker.sock");
  try {
    const server = serve({ ...OPTIONS, path, fixedAddress: true }, handler);
    return { address: { path }, [Symbol.asyncDispose]: () => server.close() };
  } catch (error) {
    if (!(error instanceof ListenError)) throw error;
    return await serveOnPort(folder, handler);
  }
}

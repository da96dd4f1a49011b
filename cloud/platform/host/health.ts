/** One health check of a run. */
import { messageOf } from "../../../_internal/message_of.ts";
import { closeStream, writeAll } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { onAbort } from "../../../_internal/sync/wait_list.ts";
import type { HealthCheck, ReleaseSettings } from "../spec.ts";
import type { Run } from "./driver.ts";

export const TIMEOUT_MS = 2_000;
const MAX_RESPONSE_BYTES = 65_536;

/** The host and scheme by which clients reach an application. Without a host, the replica's address stands in. */
export interface Origin {
  host: string | undefined;
  scheme: "http" | "https";
}

/** `hasTls` tells whether the cluster gets certificates, which a wildcard does not. */
export function originOf({ domains, health }: ReleaseSettings, hasTls: boolean): Origin {
  const exact = domains.find((domain) => !domain.startsWith("*"));
  const host = health.host ?? exact ?? domains[0]?.replace("*", "www");
  return { host, scheme: hasTls && exact ? "https" : "http" };
}

/** Returns the fields that the proxy would send. */
function fieldsOf(host: string, scheme: string): string {
  return `host: ${host}\r\nforwarded: host="${host}";proto=${scheme}\r\n` +
    `x-forwarded-host: ${host}\r\nx-forwarded-proto: ${scheme}\r\n`;
}

async function probe(
  local: string,
  path: string | undefined,
  { host, scheme }: Origin,
  signal: AbortSignal,
): Promise<string | undefined> {
  const at = local.lastIndexOf(":"), hostname = local.slice(0, at).replace(/^\[|\]$/g, "");
  const connection = await dial({ hostname, port: Number(local.slice(at + 1)) }, { signal })
    .catch(() => undefined);
  if (connection === undefined) return `nothing accepts connections at ${local}`;
  const forget = onAbort(signal, () => closeStream(connection));
  try {
    if (path === undefined) return undefined;
    const target = path.replace(/[^!-~]+/g, encodeURI);
    const head = `GET ${target} HTTP/1.1\r\n${
      fieldsOf(host ?? local, scheme)
    }connection: close\r\n\r\n`;
    await writeAll(connection, new TextEncoder().encode(head));
    const buffer = new Uint8Array(4_096);
    let response = "";
    // To the end, since servers complain about a client that leaves early.
    for (let total = 0, length; total < MAX_RESPONSE_BYTES; total += length) {
      length = await connection.read(buffer).catch(() => null);
      if (length === null) break;
      response += String.fromCharCode(...buffer.subarray(0, length));
    }
    const [, status, fields] = /^HTTP\/1\.[01] ([2-5]\d\d)((?:.+|\r?\n(?=.))*)/m.exec(response) ??
      [];
    if (status === undefined) return `GET ${path} got no response`;
    // A redirect to HTTPS comes before the application's own code, and so says nothing about it.
    const location = status.startsWith("3") &&
      /^location:\s*https:\/\/[^/\s]+(\S*)/im.exec(fields!);
    if (scheme === "http" && location && (location[1] || "/") === target) {
      return await probe(local, path, { host, scheme: "https" }, signal);
    }
    return Number(status) < 400 ? undefined : `GET ${path} returned ${status}`;
  } finally {
    forget();
    closeStream(connection);
  }
}

/** Returns what is wrong, or nothing if the run is healthy. Without a path, one of the `others` will do for its main port. */
export async function checkHealth(
  run: Run,
  { path, command, timeoutMs = TIMEOUT_MS }: HealthCheck,
  origin: Origin,
  signal: AbortSignal,
  others: readonly number[] = [],
): Promise<string | undefined> {
  const [main] = run.listeners;
  try {
    const code = command ? await run.check(command, signal) : 0;
    if (code !== 0) return `the health check exited with code ${code}`;
    if (!main || path === undefined && command) return undefined;
    const problem = await probe(main.local, path, origin, signal);
    for (const port of problem && path === undefined ? others : []) {
      if (!await probe(main.local.replace(/\d+$/, `${port}`), path, origin, signal)) {
        return undefined;
      }
    }
    return problem;
  } catch (error) {
    return signal.aborted
      ? `the health check took more than ${timeoutMs} ms`
      : `the health check failed: ${messageOf(error)}`;
  }
}

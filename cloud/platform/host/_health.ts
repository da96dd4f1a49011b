/** One health check of a run. */
import { closeStream, writeAll } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { onAbort } from "../../../_internal/sync/wait_list.ts";
import { timeoutSignal } from "../../../_internal/time.ts";
import type { HealthCheck } from "../spec.ts";
import type { Run } from "./_driver.ts";
import { messageOf } from "./_files.ts";

const TIMEOUT_MS = 2_000, MAX_RESPONSE_BYTES = 65_536;

async function probe(local: string, path: string | undefined, signal: AbortSignal) {
  const at = local.lastIndexOf(":"), hostname = local.slice(0, at).replace(/^\[|\]$/g, "");
  const connection = await dial({ hostname, port: Number(local.slice(at + 1)) }, { signal })
    .catch(() => undefined);
  if (connection === undefined) return `nothing accepts connections at ${local}`;
  const forget = onAbort(signal, () => closeStream(connection));
  try {
    if (path === undefined) return undefined;
    const target = path.replace(/[^!-~]+/g, encodeURI);
    const head = `GET ${target} HTTP/1.1\r\nhost: ${local}\r\nconnection: close\r\n\r\n`;
    await writeAll(connection, new TextEncoder().encode(head));
    const buffer = new Uint8Array(4_096);
    let start = "", status: string | undefined;
    // To the end, since servers complain about a client that leaves early.
    for (let total = 0, length; total < MAX_RESPONSE_BYTES; total += length) {
      length = await connection.read(buffer).catch(() => null);
      if (length === null) break;
      if (status) continue;
      start += String.fromCharCode(...buffer.subarray(0, length));
      status = /^HTTP\/1\.[01] ([2-5]\d\d)/m.exec(start)?.[1];
    }
    if (status === undefined) return `GET ${path} got no response`;
    return Number(status) < 400 ? undefined : `GET ${path} returned ${status}`;
  } finally {
    forget();
    closeStream(connection);
  }
}

/** Returns what is wrong, or nothing if the run is healthy. */
export async function checkHealth(
  run: Run,
  { path, command, timeoutMs = TIMEOUT_MS }: HealthCheck,
  cancel: AbortSignal,
): Promise<string | undefined> {
  using timeout = timeoutSignal(timeoutMs);
  const ended = new AbortController(), { signal } = ended, [main] = run.listeners;
  const listeners = [timeout.signal, cancel].map((one) => onAbort(one, () => ended.abort()));
  try {
    const code = command ? await run.check(command, signal) : 0;
    if (code !== 0) return `the health check exited with code ${code}`;
    return main && (path !== undefined || !command)
      ? await probe(main.local, path, signal)
      : undefined;
  } catch (error) {
    return signal.aborted
      ? `the health check took more than ${timeoutMs} ms`
      : `the health check failed: ${messageOf(error)}`;
  } finally {
    for (const forget of listeners) forget();
  }
}

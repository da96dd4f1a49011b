/**
 * On macOS and Windows, 127.0.0.1:5432 can be bound while another program listens on 0.0.0.0:5432. That
 * program's clients would then reach us without notice, so there a port is dialled before it is bound.
 */
import { closeStream } from "./byte_stream.ts";
import { dial } from "./dial.ts";
import { ListenError } from "./listen_error.ts";

/** A listener on this machine accepts at once, while Windows takes seconds to refuse. */
const ANSWER_MS = 100;
const LOOPBACK = /^(?:127\.0\.0\.1|::1|localhost)$/;

/** @throws {ListenError} With code `in_use` if the system would let us take another program's clients. */
export async function refuseShadowing(hostname: string, port: number): Promise<void> {
  if (Deno.build.os === "linux" || port === 0 || !LOOPBACK.test(hostname)) return;

  const connection = await dial({ hostname, port }, { timeoutMs: ANSWER_MS }).catch(() =>
    undefined
  );
  if (connection === undefined) return;
  closeStream(connection);
  throw new ListenError(hostname, port, new Deno.errors.AddrInUse("Another program answers there"));
}

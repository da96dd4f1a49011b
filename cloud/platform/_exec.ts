/** Connects this process's streams to a command in a replica. */
import { writeAll } from "../../_internal/net/byte_stream.ts";
import { chunksOf, frame, unframe } from "../container/internal.ts";
import { CONTROL } from "./cluster/dial.ts";
import { callCluster, type Destination } from "./cluster/connection.ts";
import { PlatformError } from "./platform_error.ts";

/** Returns the command's exit code. */
export async function attend(
  destination: Destination,
  target: { node: string; replica: string },
  command: readonly string[],
  hasTerminal: boolean,
  signal: AbortSignal,
): Promise<number> {
  const query = new URLSearchParams({ ...target, ...hasTerminal && { terminal: "" } });
  for (const word of command) query.append("word", word);
  const { readable: body, writable } = new TransformStream<Uint8Array>();
  const writer = writable.getWriter();
  using cleanup = new DisposableStack();
  if (hasTerminal) {
    const resize = (): void => {
      const { rows, columns } = Deno.consoleSize();
      const size = Uint8Array.of(rows >> 8, rows, columns >> 8, columns);
      writer.write(frame(CONTROL, size)).catch(() => {});
    };
    resize();
    Deno.addSignalListener("SIGWINCH", resize);
    Deno.stdin.setRaw(true);
    cleanup.defer(() => Deno.stdin.setRaw(false));
  }
  (async () => {
    for await (const bytes of chunksOf(Deno.stdin)) await writer.write(frame(0, bytes));
    await writer.close();
  })().catch(() => {});
  await using response = await callCluster(destination, `exec?${query}`, signal, body);
  for await (const [stream, bytes] of unframe(response.body!)) {
    if (stream === CONTROL) return bytes[0]!;
    await writeAll(stream === 2 ? Deno.stderr : Deno.stdout, bytes);
  }
  throw new PlatformError("unavailable", "The connection has ended before the command");
}

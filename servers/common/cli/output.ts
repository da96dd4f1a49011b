/** The stream has one writer, however many commands the process runs. */
let writer: WritableStreamDefaultWriter<Uint8Array> | undefined;

/** Writes to standard output, and waits while its reader is behind. */
export function writeOutput(data: string | Uint8Array): Promise<void> {
  writer ??= Deno.stdout.writable.getWriter();
  return writer.write(typeof data === "string" ? new TextEncoder().encode(data) : data);
}

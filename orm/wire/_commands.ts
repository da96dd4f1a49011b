import * as MESSAGE from "./_message_types.ts";
import type { MessageWriter } from "./writer.ts";

/** A Bind without names, parameters or formats, and an Execute of all its rows. */
// deno-fmt-ignore
const BIND_AND_EXECUTE = Uint8Array.of(
  MESSAGE.bind, 0, 0, 0, 12, 0, 0, 0, 0, 0, 0, 0, 0,
  MESSAGE.execute, 0, 0, 0, 9, 0, 0, 0, 0, 0,
);

/**
 * Writes a statement that has no parameters. Without a Sync, what follows stays in the same session
 * and transaction, and is skipped if the statement fails.
 */
export function writeCommand(writer: MessageWriter, text: string): void {
  const at = writer.begin(MESSAGE.parse);
  writer.cstring("");
  writer.cstring(text);
  writer.u16(0);
  writer.end(at);
  writer.append(BIND_AND_EXECUTE);
}

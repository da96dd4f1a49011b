import { invalid } from "./_messages.ts";

/**
 * Returns the bytes in front of the keys of a Deno KV database. The one at the URL's root, whose
 * name is empty, is the `kv` namespace `deno`; the others are namespaces inside it.
 *
 * @throws {KvConnectError} If the name is not up to 64 letters, digits, `_`, `.` and `-`.
 */
export function databasePrefix(name: string): Uint8Array {
  if (!/^[\w.-]{0,64}$/.test(name)) {
    throw invalid(`The name of a database has up to 64 letters, digits, "_", "." and "-"`);
  }
  return new TextEncoder().encode(name === "" ? "!deno!=" : `!deno!!${name}!=`);
}

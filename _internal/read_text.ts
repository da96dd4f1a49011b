import { decodeText } from "./decode_text.ts";

/**
 * Reads a file that a user has named.
 *
 * @throws {TextEncodingError} If it is not UTF-8.
 */
export async function readText(path: string | URL): Promise<string> {
  return decodeText(await Deno.readFile(path), String(path));
}

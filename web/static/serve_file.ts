import { sendBlob } from "./_send_blob.ts";
import { answerWithFile } from "./answer_with_file.ts";
import type { ServeFileOptions } from "./types.ts";

export { FileChangedError } from "./_stream.ts";

/**
 * Answers a GET or HEAD with one file: validators and conditional requests (RFC 9110, section 13),
 * single and multiple byte ranges (section 14), precompressed variants, Cache-Control.
 *
 * 405 for other methods, 404 when there is no such regular file, 403 when it may not be read, 412
 * and 304 by the request's conditions, 416 with the size in Content-Range when no range can
 * be satisfied. A path is trusted: never build it from a request (that is what
 * {@linkcode staticFiles} does).
 *
 * `source` is a path, bytes or a `Blob`. The last two get a hash of their content as the ETag, and a
 * `File` also gives its name and time. `ETag`, `Last-Modified` and `Content-Type` in `headers` take
 * the place of these, also in conditions. Bytes are copied and hashed for each call, a `Blob` once.
 *
 * The body holds no file until it is read, reads at most `chunkBytes` at a time, and fails with
 * {@linkcode FileChangedError} when the file is replaced or becomes shorter than was announced.
 *
 * @example
 * ```ts
 * import { serveFile } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const path = await Deno.makeTempFile({ suffix: ".txt" });
 * await Deno.writeTextFile(path, "hello world");
 * const request = new Request("http://localhost/", { headers: { range: "bytes=0-4" } });
 * const response = await serveFile(request, path);
 * assertEquals(response.status, 206);
 * assertEquals(response.headers.get("content-range"), "bytes 0-4/11");
 * assertEquals(await response.text(), "hello");
 * await Deno.remove(path);
 * ```
 *
 * @category Files and uploads
 */
export async function serveFile(
  request: Request,
  source: string | Uint8Array | ArrayBuffer | Blob,
  options: ServeFileOptions = {},
): Promise<Response> {
  if (source instanceof Blob) return await sendBlob(request, source, options);
  if (source instanceof Uint8Array || source instanceof ArrayBuffer) {
    return await sendBlob(request, new Blob([source as BlobPart]), options);
  }
  return await answerWithFile(request, source, options);
}

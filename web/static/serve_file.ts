import { checkOptions } from "../../_internal/options.ts";
import { FILE_RULES } from "./_file_rules.ts";
import { sendFile, statusOfError } from "./_send.ts";
import { methodNotAllowed, plain } from "./_plain_response.ts";
import type { CacheRule } from "./cache_rule.ts";

export { FileChangedError } from "./_stream.ts";

/**
 * Options of {@linkcode serveFile}.
 *
 * @category Files and uploads
 */
export interface ServeFileOptions {
  /**
   * How entity tags are made. `"auto"` takes size and modification time, weak while the file is
   * younger than two seconds (it may change again within one tick of the clock), strong after.
   * `"weak"` the same, always weak. `"strong"` hashes the content (SHA-256, the last 1,000 results
   * are kept). `false` sends none.
   *
   * @default {"auto"}
   */
  etag?: "auto" | "strong" | "weak" | false;
  /**
   * A Cache-Control value, or a rule that picks one; `false` sends none.
   *
   * @default {defaultCacheRule}
   */
  cacheControl?: string | CacheRule | false;
  /**
   * Send `name.br` or `name.gz` beside the file where the client takes that coding and the variant
   * is not older than the file.
   *
   * @default {false}
   */
  precompressed?: boolean;
  /**
   * Content types by extension (`".ts"`), before those of the media type registry.
   *
   * @default {none}
   */
  contentTypes?: Readonly<Record<string, string>>;
  /**
   * Headers added to every 200, 206 and 304 answer; they win over the computed ones.
   *
   * @default {none}
   */
  headers?: Readonly<Record<string, string>>;
  /**
   * A request for more ranges than this gets the whole file.
   *
   * @default {16}
   */
  maxRanges?: number;
  /**
   * Most bytes of a file in memory at once, per answer.
   *
   * @default {65536}
   */
  chunkBytes?: number;
}

/**
 * Answers a GET or HEAD with one file: validators and conditional requests (RFC 9110, section 13),
 * single and multiple byte ranges (section 14), precompressed variants, Cache-Control.
 *
 * 405 for other methods, 404 when there is no such regular file, 403 when it may not be read, 412
 * and 304 by the request's conditions, 416 with the size in Content-Range when no range can
 * be satisfied. `path` is trusted: never build it from a request (that is what
 * {@linkcode staticFiles} does).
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
  path: string,
  options: ServeFileOptions = {},
): Promise<Response> {
  options = checkOptions("serveFile()", options, FILE_RULES);
  if (request.method !== "GET" && request.method !== "HEAD") return methodNotAllowed();
  if (typeof Deno === "undefined") {
    throw new TypeError("Cannot serve a file: this runtime has no files");
  }
  try {
    const info = Deno.statSync(path);
    return await sendFile(request, { path, askedPath: path, info, isAllowed: undefined }, options);
  } catch (error) {
    const status = statusOfError(error);
    if (status === undefined) throw error;
    return plain(status);
  }
}

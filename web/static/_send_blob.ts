/** Content that is not on disk as a response, with the conditions and ranges of a file. */
import { toBase64Url } from "../../_internal/bytes/base64.ts";
import { checkOptions } from "../../_internal/options.ts";
import { parseHttpDate } from "./_conditional.ts";
import { FILE_RULES } from "./_file_rules.ts";
import { methodNotAllowed } from "./_plain_response.ts";
import { registeredTypes } from "./_registry.ts";
import { cacheControlOf, makeHead, typeOf, withFields } from "./_send.ts";
import type { ServeFileOptions } from "./types.ts";

/** A blob never changes, so it is hashed once. */
const hashes = new WeakMap<Blob, string>();

/** Answers a `GET` or `HEAD` with the blob. */
export async function sendBlob(
  request: Request,
  blob: Blob,
  options: ServeFileOptions,
): Promise<Response> {
  options = checkOptions("serveFile()", options, FILE_RULES);
  if (request.method !== "GET" && request.method !== "HEAD") return methodNotAllowed();

  const file = blob instanceof File ? blob : undefined;
  const name = file?.name ?? "";
  const given = new Headers(options.headers);
  const modified = given.get("last-modified");
  const validators = {
    etag: given.get("etag") ?? await makeEtag(blob, options.etag),
    mtimeMs: modified === null ? file?.lastModified : parseHttpDate(modified),
    mtimeIsStrong: false,
  };

  const type = given.get("content-type") ??
    (blob.type || typeOf(name, options.contentTypes, await registeredTypes()));
  // A response with several ranges has a type of its own.
  given.delete("content-type");

  const cacheControl = cacheControlOf(name, blob.size, options.cacheControl);
  const head = makeHead(request, { size: blob.size, validators, type, cacheControl }, {
    ...options,
    headers: Object.fromEntries(given),
  });
  if (head instanceof Response) return head;

  const pieces = head.parts.map((part) =>
    part instanceof Uint8Array ? part : blob.slice(part.start, part.start + part.length)
  );
  return withFields(new Response(new Blob(pieces).stream(), { status: head.status }), head.headers);
}

async function makeEtag(blob: Blob, kind: ServeFileOptions["etag"]): Promise<string | undefined> {
  if (kind === false) return undefined;

  let hash = hashes.get(blob);
  if (hash === undefined) {
    const digest = await crypto.subtle.digest("SHA-256", await blob.arrayBuffer());
    hash = toBase64Url(new Uint8Array(digest)).slice(0, 32);
    hashes.set(blob, hash);
  }
  return kind === "weak" ? `W/"${hash}"` : `"${hash}"`;
}

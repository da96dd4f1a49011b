/** Reads the token and the body of a request to the registry, and refuses those that are not valid. */
import type { Secrets } from "../../_internal/net/secret.ts";
import { readWithin } from "../http/message.ts";

const MAX_CREDENTIALS_LENGTH = 8192;
const BEARER_SCHEME = /^Bearer(?: |$)/i;
/** RFC 6750, section 2.1. */
const BEARER_TOKEN = /^Bearer +(?<token>\S.*)$/i;
/** The formats of `DecompressionStream`, by `Content-Encoding`. */
const FORMATS: ReadonlyMap<string, string> = new Map([
  ["gzip", "gzip"],
  ["x-gzip", "gzip"],
  ["deflate", "deflate"],
  ["br", "brotli"],
]);

/** RFC 6750, section 3. */
function challenge(status: 400 | 401, error?: string): Response {
  const reason = error === undefined ? "" : `, error="${error}"`;
  const headers = { "www-authenticate": `Bearer realm="Restricted"${reason}` };
  return new Response(status === 401 ? "Unauthorized" : "Bad Request", { status, headers });
}

/** Returns the response to a request whose bearer token is missing, malformed or wrong. */
export function bearerRefusal(secrets: Secrets, { headers }: Request): Response | undefined {
  if (!secrets.isRequired) return undefined;

  const field = headers.get("authorization") ?? "";
  if (!BEARER_SCHEME.test(field)) return challenge(401);

  const match = field.length > MAX_CREDENTIALS_LENGTH ? null : BEARER_TOKEN.exec(field);
  if (match === null) return challenge(400, "invalid_request");
  return secrets.has(match.groups!["token"]!) ? undefined : challenge(401, "invalid_token");
}

export function tooLarge(): Response {
  return new Response("Content Too Large", { status: 413 });
}

/** Returns a request's body as text, or its refusal. The limit also holds for the unpacked body. */
export async function readBody(request: Request, maxBytes: number): Promise<string | Response> {
  let bytes = await readWithin(request, maxBytes);

  const format = FORMATS.get(request.headers.get("content-encoding")?.toLowerCase() ?? "");
  if (bytes !== undefined && format !== undefined) {
    try {
      const decoder = new DecompressionStream(format as CompressionFormat);
      const unpacked = new Response(new Response(bytes).body!.pipeThrough(decoder));
      bytes = await readWithin(unpacked, maxBytes);
      if (bytes === undefined) await unpacked.body!.cancel();
    } catch {
      return new Response("Cannot unpack the request's body: it is damaged", { status: 400 });
    }
  }
  return bytes === undefined ? tooLarge() : new TextDecoder().decode(bytes);
}

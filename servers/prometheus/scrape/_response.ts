/** The body of a scrape, as lines. */
import { quote } from "../../../_internal/go_text.ts";
import type { HttpClientResponse } from "../../../web/http_client/mod.ts";
import { decode } from "../../../web/internal.ts";
import type { ExpositionFormat } from "./exposition.ts";
import { LineSplitter } from "./line_splitter.ts";

/** @throws {Error} If the response is not a success in a text format. */
export function formatOf(
  { status, statusText, headers }: HttpClientResponse,
  fallback: ExpositionFormat,
): ExpositionFormat {
  if (status !== 200) throw new Error(`server returned HTTP status ${status} ${statusText}`.trim());
  const type = (headers.get("content-type") ?? "").split(";")[0]!.trim().toLowerCase();
  if (type.includes("protobuf")) {
    throw new Error(`the content type ${quote(type)} is not supported`);
  }
  if (type === "application/openmetrics-text") return "openmetrics";
  return type === "text/plain" ? "prometheus" : fallback;
}

/** Yields the lines of each piece of the body. The limit counts bytes after decompression. */
export async function* linesOf(
  response: HttpClientResponse,
  maxBytes: number,
): AsyncGenerator<string[], void> {
  const encoding = response.headers.get("content-encoding")?.toLowerCase() ?? "identity";
  if (encoding !== "identity" && encoding !== "gzip") {
    throw new Error(`the content encoding ${quote(encoding)} is not supported`);
  }
  const body = response.body as ReadableStream<Uint8Array<ArrayBuffer>>;
  const pieces = encoding === "gzip" ? decode(body, ["gzip"]) : body;
  const splitter = new LineSplitter();
  let sizeBytes = 0;
  for await (const piece of pieces) {
    if ((sizeBytes += piece.length) > maxBytes) throw new Error("body size limit exceeded");
    yield splitter.push(piece);
  }
  yield splitter.end();
}

/** Response bodies as streams of chunks: bounded, and decoded to text. */
import { Buffer, isAscii } from "node:buffer";
import { FetchFailure } from "./_fetch_failure.ts";
import { HtmlTokenizer } from "./html_tokenizer.ts";

export type Chunks = AsyncIterable<Uint8Array>;

const PRESCAN_BYTES = 1_024;
const BYTE_ORDER_MARKS = [["\xef\xbb\xbf", "utf-8"], ["\xfe\xff", "utf-16be"], [
  "\xff\xfe",
  "utf-16le",
]] as const;

export async function* limited(chunks: Chunks, maxBytes: number): Chunks {
  let size = 0;
  for await (const chunk of chunks) {
    if ((size += chunk.length) > maxBytes) throw new FetchFailure("body too large");
    yield chunk;
  }
}

/** The same bytes, with at least `headBytes` in the first chunk unless the body is shorter. */
export async function* withHead(chunks: Chunks, headBytes: number): AsyncGenerator<Uint8Array> {
  let head: Uint8Array[] | undefined = [];
  let size = 0;
  for await (const chunk of chunks) {
    head?.push(chunk);
    if ((size += chunk.length) < headBytes) continue;
    yield head === undefined || head.length === 1 ? chunk : Buffer.concat(head);
    head = undefined;
  }
  if (head !== undefined) yield Buffer.concat(head);
}

export function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
}

/**
 * Decodes a document by the order of the HTML Standard, section 13.2.3.2: byte order mark, the header,
 * a `<meta>` in the first 1,024 bytes. Without any, it is UTF-8 if its first chunk beyond ASCII is valid
 * as such, and windows-1252 otherwise.
 */
export async function* decodeText(chunks: Chunks, contentType: string): AsyncIterable<string> {
  let decoder: TextDecoder | undefined;
  let isFirst = true;
  for await (const chunk of withHead(chunks, PRESCAN_BYTES)) {
    if (isFirst) decoder = declaredDecoder(latin1(chunk.subarray(0, PRESCAN_BYTES)), contentType);
    isFirst = false;
    if (decoder === undefined && !isAscii(chunk)) decoder = guessedDecoder(chunk);
    yield decoder?.decode(chunk, { stream: true }) ?? latin1(chunk);
  }
  if (decoder !== undefined) yield decoder.decode();
}

function declaredDecoder(head: string, contentType: string): TextDecoder | undefined {
  return decoderFor(BYTE_ORDER_MARKS.find(([mark]) => head.startsWith(mark))?.[1]) ??
    decoderFor(charsetOf(contentType)) ?? prescan(head);
}

function prescan(head: string): TextDecoder | undefined {
  let found: TextDecoder | undefined;
  new HtmlTokenizer({
    startTag(name, attributes) {
      if (name !== "meta") return;
      const isPragma = attributes.get("http-equiv")?.toLowerCase() === "content-type";
      found ??= decoderFor(
        attributes.get("charset") ?? (isPragma ? charsetOf(attributes.get("content")) : undefined),
      );
    },
  }).end(head);
  // A declaration that could be read as ASCII is not in UTF-16.
  return found?.encoding.startsWith("utf-16") ? new TextDecoder() : found;
}

function guessedDecoder(chunk: Uint8Array): TextDecoder {
  // The last character may be cut.
  const isBroken = new TextDecoder().decode(chunk).slice(0, -1).includes("\ufffd");
  return new TextDecoder(isBroken ? "windows-1252" : "utf-8");
}

function charsetOf(contentType = ""): string | undefined {
  return /charset[ \t]*=[ \t]*["']?([\w.:-]+)/i.exec(contentType)?.[1];
}

function decoderFor(label: string | undefined): TextDecoder | undefined {
  try {
    return label === undefined ? undefined : new TextDecoder(label);
  } catch {
    return undefined; // An unknown label counts as none.
  }
}

/** Finds the character encoding of a document as a browser does, and decodes it. */
import { textDecoderFor } from "../../_internal/decode_text.ts";
import { isAscii } from "node:buffer";
import { type Chunks, latin1, withHead } from "./_body.ts";
import { HtmlTokenizer } from "./html_tokenizer.ts";

const PRESCAN_BYTES = 1_024;
/** The search for a `<meta>` in a head that does not end stops here. */
const MAX_HEAD_BYTES = 1_048_576;
const BYTE_ORDER_MARKS = Object.entries({
  "\xef\xbb\xbf": "utf-8",
  // floor-ignore: the HTML Standard names this encoding
  "\xfe\xff": "utf-16be",
  // floor-ignore: the HTML Standard names this encoding
  "\xff\xfe": "utf-16le",
});
const XML_DECLARATION = /^<\?xml[^>]*?\sencoding\s*=\s*["']([\w.:-]+)/;
const HEAD_ELEMENT = /^(?:html|head|base|link|meta|noscript|object|script|style|title)$/;

/**
 * Follows the order of the HTML Standard, section 13.2.3.2: byte order mark, the header, a `<meta>` in
 * the first 1,024 bytes or anywhere in the head, an XML declaration. In XML, the declaration comes before
 * a `<meta>`. Without any, the document is UTF-8 if its first chunk beyond ASCII is valid as such, and
 * windows-1252 otherwise.
 */
export class DocumentDecoder {
  readonly #contentType: string;
  readonly #isXml: boolean;
  #decoder: TextDecoder | undefined;

  constructor(contentType: string, isXml: boolean) {
    this.#contentType = contentType;
    this.#isXml = isXml;
  }

  /** The name of the encoding, as far as the document has been read. */
  get encoding(): string {
    return this.#decoder?.encoding ?? "utf-8";
  }

  async *decode(chunks: Chunks): AsyncIterable<string> {
    const held: Uint8Array[] = [];
    let search: MetaSearch | undefined;
    let declared: TextDecoder | undefined;
    let isFirst = true;
    for await (const chunk of withHead(chunks, PRESCAN_BYTES)) {
      if (isFirst) {
        const head = latin1(chunk.subarray(0, PRESCAN_BYTES));
        declared = decoderForDeclared(XML_DECLARATION.exec(head)?.[1]);
        this.#decoder = decoderFor(BYTE_ORDER_MARKS.find(([mark]) => head.startsWith(mark))?.[1]) ??
          decoderFor(charsetOf(this.#contentType)) ?? (this.#isXml ? declared : undefined);
        if (this.#decoder === undefined) search = new MetaSearch();
        isFirst = false;
      }
      held.push(chunk);
      if (search !== undefined) {
        if (!search.feed(chunk)) continue;
        this.#decoder = search.end() ?? declared;
        search = undefined;
      }
      for (const each of held.splice(0)) yield this.#decodeChunk(each);
    }
    this.#decoder ??= search?.end() ?? declared;
    for (const each of held) yield this.#decodeChunk(each);
    if (this.#decoder !== undefined) yield this.#decoder.decode();
  }

  #decodeChunk(chunk: Uint8Array): string {
    if (this.#decoder === undefined && !isAscii(chunk)) this.#decoder = guessedDecoder(chunk);
    return this.#decoder?.decode(chunk, { stream: true }) ?? latin1(chunk);
  }
}

/** Looks for a `<meta>` that names an encoding. */
class MetaSearch {
  #found: TextDecoder | undefined;
  #readBytes = 0;
  #isInHead = true;
  readonly #tokenizer = new HtmlTokenizer({
    startTag: (name, attributes) => {
      this.#isInHead &&= HEAD_ELEMENT.test(name);
      if (name !== "meta" || (!this.#isInHead && this.#readBytes > PRESCAN_BYTES)) return;
      const isPragma = attributes.get("http-equiv")?.toLowerCase() === "content-type";
      this.#found ??= decoderForDeclared(
        attributes.get("charset") ?? (isPragma ? charsetOf(attributes.get("content")) : undefined),
      );
    },
  });

  /** Returns whether the search is over. */
  feed(chunk: Uint8Array): boolean {
    for (let at = 0; at < chunk.length && !this.#isOver(); at += PRESCAN_BYTES) {
      const piece = chunk.subarray(at, at + PRESCAN_BYTES);
      this.#readBytes += piece.length;
      this.#tokenizer.write(latin1(piece));
    }
    return this.#isOver();
  }

  /** Returns the decoder for the encoding that was found, if any. */
  end(): TextDecoder | undefined {
    this.#tokenizer.end();
    return this.#found;
  }

  #isOver(): boolean {
    return this.#found !== undefined ||
      this.#readBytes >= (this.#isInHead ? MAX_HEAD_BYTES : PRESCAN_BYTES);
  }
}

function guessedDecoder(chunk: Uint8Array): TextDecoder {
  // The last character may be cut.
  const isBroken = new TextDecoder().decode(chunk).slice(0, -1).includes("\ufffd");
  return textDecoderFor(isBroken ? "windows-1252" : "utf-8");
}

function charsetOf(contentType = ""): string | undefined {
  return /charset[ \t]*=[ \t]*["']?([\w.:-]+)/i.exec(contentType)?.[1];
}

/** A declaration that could be read as ASCII is not in UTF-16. */
function decoderForDeclared(label: string | undefined): TextDecoder | undefined {
  const decoder = decoderFor(label);
  return decoder?.encoding.startsWith("utf-16") ? new TextDecoder() : decoder;
}

function decoderFor(label: string | undefined): TextDecoder | undefined {
  try {
    return label === undefined ? undefined : textDecoderFor(label);
  } catch {
    return undefined; // An unknown label counts as none.
  }
}

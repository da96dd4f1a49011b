/** The lines of robots.txt (RFC 9309, section 2.2), with the leniency of Google's parser. */
import { Buffer } from "node:buffer";
import { trimBlanks } from "../internal.ts";

/** Lines are cut where Google cuts them. */
const MAX_LINE_BYTES = 16_663;

/** A line with a key in lower case, and a value in which bytes beyond ASCII are percent-encoded. */
export interface Directive {
  readonly line: number;
  readonly key: string;
  readonly value: string;
}

export function readDirectives(content: string | Uint8Array): Directive[] {
  // One character for each byte; a byte order mark may be cut short.
  const text = Buffer.from(content).toString("latin1").replace(/^\xef(?:\xbb\xbf?)?/, "");
  return text.split(/\r\n?|\n/).flatMap((whole, index) => {
    const line = trimBlanks(whole.slice(0, MAX_LINE_BYTES).split("#", 1)[0]!);
    // Two words without a colon are taken as meant.
    const match = /^([^:]+):(.*)$/.exec(line) ?? /^([^ \t]+)[ \t]+([^ \t]+)$/.exec(line);
    if (match === null) return [];
    const key = trimBlanks(match[1]!).toLowerCase();
    return { line: index + 1, key, value: percentEncode(trimBlanks(match[2]!)) };
  });
}

function percentEncode(bytes: string): string {
  return bytes
    .replace(/[ "<>\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`)
    .replace(/%[\da-f]{2}/gi, (escape) => escape.toUpperCase());
}

/** The name at the start of a `User-Agent`: `FooBot` of `FooBot/2.1`. */
export function productToken(userAgent: string): string | undefined {
  return /^[a-zA-Z_-]+/.exec(userAgent)?.[0];
}

/** The path and query of a URL, as written. */
export function pathAndQuery(url: string): string {
  const rest = /^(?:(?:[a-z]+:)?\/\/)?[^/?#]*([^#]*)/i.exec(url)![1]!;
  return rest.startsWith("/") ? rest : `/${rest}`;
}

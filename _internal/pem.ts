/**
 * The reader of PEM (RFC 7468) for every certificate, key and revocation list. The runtimes' parsers
 * refuse files that OpenSSL takes, so they only get the blocks, in their strict form.
 */
import { decodeBase64Loosely } from "./bytes/base64.ts";

/** One block of a PEM text. */
export interface PemBlock {
  /** The words after `BEGIN`, such as `CERTIFICATE`. */
  readonly label: string;
  /** The decoded content. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** The block alone, with lines of 64 characters that end in a line feed. */
  readonly text: string;
}

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----((?:[^-]|-(?!----))*)-----END \1-----/g;
const BASE64 = /^[A-Za-z0-9+/]+={0,2}$/;

/** Writes a block. `headers` are the `Name: value` lines of an encrypted key in OpenSSL's old form. */
export function formatPem(label: string, bytes: Uint8Array, headers: string[] = []): string {
  const body = bytes.toBase64().match(/.{1,64}/g) ?? [];
  const lines = headers.length === 0 ? body : [...headers, "", ...body];
  return `-----BEGIN ${label}-----\n${lines.join("\n")}\n-----END ${label}-----\n`;
}

/**
 * Returns the blocks of a text, in order. A byte order mark, CRLF, blank lines, indentation and text
 * around the blocks are ignored.
 *
 * @throws {TypeError} If a block is not Base64 or has no end.
 */
export function readPem(text: string): PemBlock[] {
  const blocks = [...text.matchAll(BLOCK)].map(([, label, body]) => {
    const lines = body!.split(/[\r\n]+/).map((line) => line.trim());
    const base64 = lines.filter((line) => !line.includes(":")).join("").replace(/\s/g, "");
    if (!BASE64.test(base64)) throw new TypeError(`The PEM block ${label} is not Base64`);
    const bytes = decodeBase64Loosely(base64);
    const headers = lines.filter((line) => line.includes(":"));
    return { label: label!, bytes, text: formatPem(label!, bytes, headers) };
  });
  if (blocks.length < (text.match(/-----BEGIN [A-Z0-9 ]+-----/g)?.length ?? 0)) {
    throw new TypeError("A PEM block has no END line");
  }
  return blocks;
}

/** Returns each certificate of a text as a block of its own. Throws like {@linkcode readPem}. */
export function pemCertificates(text: string): string[] {
  return readPem(text).filter(({ label }) => label.endsWith("CERTIFICATE")).map(({ text }) => text);
}

/** Returns the first private key of a text, if it has one. Throws like {@linkcode readPem}. */
export function pemPrivateKey(text: string): string | undefined {
  return readPem(text).find(({ label }) => label.endsWith("PRIVATE KEY"))?.text;
}

/** The values of `contentEncoding` that can be checked: those of RFC 4648, without line breaks, and of RFC 2045. */

const BASE32 = /^[A-Z2-7]*(?:={6}|={4}|={3}|=)?$/;

/** Tells whether a text is in base64, with its padding. */
export function isBase64(text: string): boolean {
  return text.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(text);
}

/** Its padding is usually left out. */
function isBase64Url(text: string): boolean {
  if (!/^[\w-]*={0,2}$/.test(text)) return false;
  return text.endsWith("=") ? text.length % 4 === 0 : text.length % 4 !== 1;
}

/** RFC 2045, section 6.7, without its limit on a line: `=` begins a byte or a soft line break. */
function isQuotedPrintable(text: string): boolean {
  return !/[^\t\r\n -~]|=(?![\dA-Fa-f]{2}|[ \t]*(?:\r?\n|$))/.test(text);
}

/** The test of each encoding. Any text is `binary` or `8bit`. */
export const ENCODINGS: ReadonlyMap<unknown, (text: string) => boolean> = new Map([
  ["base16", (text: string) => text.length % 2 === 0 && /^[\da-f]*$/i.test(text)],
  ["base32", (text: string) => text.length % 8 === 0 && BASE32.test(text)],
  ["base64", isBase64],
  ["base64url", isBase64Url],
  ["quoted-printable", isQuotedPrintable],
  ["7bit", (text: string) => !/\P{ASCII}/u.test(text)],
  ["binary", () => true],
  ["8bit", () => true],
]);

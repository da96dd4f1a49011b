/** Bytes as text that is safe to show. */

const STRICT = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Controls, line and paragraph separators, and marks that turn the direction of text around. */
const UNSAFE =
  // deno-lint-ignore no-control-regex -- these are what is looked for
  /[\0-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028\u2029\u202a-\u202e\u2066-\u2069\ufeff]/g;

function hexOf(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += `\\x${byte.toString(16).padStart(2, "0")}`;
  return text;
}

/**
 * Bytes as text for people, which `unescapeBytes()` takes back. No control character, no line
 * break and nothing that turns text around is left in it; it is not escaped for HTML.
 */
export function escapeBytes(bytes: Uint8Array): string {
  let text: string;
  try {
    text = STRICT.decode(bytes);
  } catch {
    // It is not text: ASCII stays, the rest goes byte by byte.
    text = "";
    for (const byte of bytes) {
      text += byte === 0x5c
        ? "\\\\"
        : byte >= 0x20 && byte < 0x7f
        ? String.fromCharCode(byte)
        : hexOf(Uint8Array.of(byte));
    }
    return text;
  }
  return text.replaceAll("\\", "\\\\").replaceAll(
    UNSAFE,
    (char) => hexOf(new TextEncoder().encode(char)),
  );
}

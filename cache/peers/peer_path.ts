/**
 * A group's name and a key as two segments of a URL's path, each percent-encoded.
 *
 * URLs drop the segments `.` and `..`, and cannot hold a lone surrogate. Such a pair takes the escaped form: both segments start
 * with `$`, and a lone surrogate is `$` and four hexadecimal digits. The plain form never has a `$`. A peer that lacks the escaped form
 * knows no such group, so the value is loaded by whoever asks.
 */

const LONE_SURROGATE = /(\p{Surrogate})/u;
const ESCAPED_UNIT = /\$([\da-f]{4})/;

function isPlain(text: string): boolean {
  return text !== "." && text !== ".." && text.isWellFormed();
}

function escapeSegment(text: string): string {
  const parts = text.split(LONE_SURROGATE).map((part, index) =>
    index % 2 === 0 ? encodeURIComponent(part) : `$${part.charCodeAt(0).toString(16)}`
  );
  return `$${parts.join("")}`;
}

function unescapeSegment(segment: string): string {
  const parts = segment.slice(1).split(ESCAPED_UNIT).map((part, index) =>
    index % 2 === 0 ? decodeURIComponent(part) : String.fromCharCode(parseInt(part, 16))
  );
  return parts.join("");
}

/** Writes the two segments. */
export function encodePeerPath(group: string, key: string): string {
  const encode = isPlain(group) && isPlain(key) ? encodeURIComponent : escapeSegment;
  return `${encode(group)}/${encode(key)}`;
}

/** Reads the two segments; `undefined` for any other path. */
export function decodePeerPath(path: string): { name: string; key: string } | undefined {
  const [name = "", key, ...rest] = path.split("/");
  if (key === undefined || rest.length > 0) return undefined;

  const decode = name.startsWith("$") && key.startsWith("$") ? unescapeSegment : decodeURIComponent;
  try {
    return { name: decode(name), key: decode(key) };
  } catch {
    return undefined;
  }
}

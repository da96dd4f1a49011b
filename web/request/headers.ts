/** The methods that `Headers` shares with the cheaper `FieldList`. */
export type Fields = Pick<Headers, "get" | "has" | "set" | "append" | "delete" | "getSetCookie">;

/**
 * Takes spaces and tabs off both ends: the only blanks of a field value (RFC 9110, section 5.6.3).
 * `trim()` takes more, such as the no-break space, which belongs to the value.
 */
export function trimBlanks(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && isBlank(text.charCodeAt(start))) start++;
  while (end > start && isBlank(text.charCodeAt(end - 1))) end--;
  return start === 0 && end === text.length ? text : text.slice(start, end);
}

function isBlank(code: number): boolean {
  return code === 0x20 || code === 0x09;
}

/** The members of a list without quoted strings, in lower case: RFC 9110, section 5.6.1. */
export function listOf(value: string): string[] {
  return value.toLowerCase().split(",").map(trimBlanks).filter((member) => member !== "");
}

/**
 * Fields that several layers add to: none of them replaces what another set. Lists join, and
 * cookies and challenges are fields of their own.
 */
const SHARED_FIELDS: ReadonlySet<string> = new Set([
  "access-control-expose-headers",
  "link",
  "proxy-authenticate",
  "server-timing",
  "set-cookie",
  "vary",
  "via",
  "warning",
  "www-authenticate",
]);

/** Whether a field is one that layers share; the name is in any case. */
export function isSharedField(name: string): boolean {
  return SHARED_FIELDS.has(name.toLowerCase());
}

/** Adds a value to a field unless it is there: a layer that runs twice says a thing once. */
export function addValue(headers: Fields, name: string, value: string): void {
  if (!headers.has(name)) return headers.append(name, value);

  const there = name.toLowerCase() === "set-cookie"
    ? headers.getSetCookie().includes(value)
    : `, ${headers.get(name)}, `.toLowerCase().includes(`, ${value.toLowerCase()}, `);
  if (!there) headers.append(name, value);
}

/** Adds names to `Vary`, once each; `*` stays alone. */
export function addVary(headers: Fields, name: string): void {
  const current = headers.get("vary");
  if (current === null) return headers.set("vary", name);
  const names = listOf(current);
  if (names.includes("*") || names.includes(name.toLowerCase())) return;
  headers.set("vary", `${current}, ${name}`);
}

/**
 * Writes a text as a quoted string (RFC 9110 section 5.6.4).
 *
 * @throws {TypeError} If it holds what a quoted string cannot.
 */
export function quote(text: string): string {
  if (!/^[\t\x20-\x7e]*$/.test(text)) {
    throw new TypeError(`Cannot send ${JSON.stringify(text)} in a header: it is not ASCII text`);
  }
  // floor-ignore: it escapes a quoted string of HTTP
  return `"${text.replace(/["\\]/g, "\\$&")}"`;
}

/** Whether the headers are those of server-sent events. */
export function isEventStream(headers: Fields): boolean {
  return /^text\/event-stream/i.test(headers.get("content-type") ?? "");
}

const BODIES_OF_STREAMS = new WeakSet<ReadableStream>();

/** Marks a body that comes bit by bit, so that no middleware waits for its end. */
export function markStreaming<Body extends ReadableStream>(body: Body): Body {
  BODIES_OF_STREAMS.add(body);
  return body;
}

/** Whether a body was marked. */
export function isStreaming(body: unknown): boolean {
  return body instanceof ReadableStream && BODIES_OF_STREAMS.has(body);
}

const FINITE_BODIES = new WeakSet<ReadableStream>();

/** Marks a stream that is sure to end although its length is unknown, so middleware may wait. */
export function markFinite(body: ReadableStream): void {
  FINITE_BODIES.add(body);
}

/** Whether a body was marked as sure to end. */
export function isFiniteStream(body: unknown): boolean {
  return body instanceof ReadableStream && FINITE_BODIES.has(body);
}

/** A response with the same status and headers, its own to change, and another body. */
export function withBody(response: Response, body: BodyInit | null): Response {
  return new Response(body, {
    status: response.status,
    statusText: response.statusText,
    headers: response.headers,
  });
}

/**
 * Drops a body that is not wanted. Not awaited, and its failure is nobody's: a source that cannot be
 * stopped must not take the response with it.
 */
export function dropBody(body: ReadableStream | null | undefined): void {
  if (!body || body.locked) return;
  body.cancel().catch(() => {});
}

/** The value of a hexadecimal digit in ASCII; -1 for any other byte. */
export function hexDigit(byte: number): number {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const lower = byte | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x57 : -1;
}

/**
 * Returns the size in bytes at which a message's body ends, or `NaN` if only reading can tell. A
 * compressed body grows when it is read, and chunks take precedence over `Content-Length`.
 *
 * The transport enforces the size, but a program can declare any: check it after reading too.
 */
export function declaredLength(headers: Headers): number {
  const length = headers.get("content-length");
  if (length === null || !/^\d+$/.test(length)) return NaN;
  return headers.has("content-encoding") || headers.has("transfer-encoding") ? NaN : Number(length);
}

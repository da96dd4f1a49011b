/** The headers that are set on a context, and the rules by which they reach a response. */
import { addValue, type Fields, isSharedField } from "../request/headers.ts";
import { ownResponse } from "./decoded_response.ts";
import { fieldsOf } from "./text_response.ts";
import type { HeaderMode } from "./types.ts";

/** A header that was set on a context. */
export interface StagedHeader {
  readonly name: string;
  readonly value: string;
  readonly mode: HeaderMode;
}

/** The type that the platform gives a response of text by itself: nobody chose it. */
export const IMPLICIT_TYPE = "text/plain;charset=UTF-8";

/** Puts a header on a response that was made after it was set: what the response has wins. */
export function setEarly(headers: Fields, { name, value, mode }: StagedHeader): void {
  if (mode === "append" || isSharedField(name)) {
    if (mode !== "default" || !headers.has(name)) addValue(headers, name, value);
  } else if (!headers.has(name)) {
    headers.set(name, value);
  } else if (
    mode === "set" && name.toLowerCase() === "content-type" && headers.get(name) === IMPLICIT_TYPE
  ) {
    headers.set(name, value);
  }
}

/** Puts a header on a response that was there before it was set. */
export function setLate(headers: Fields, { name, value, mode }: StagedHeader): void {
  if (mode === "default") {
    if (!headers.has(name)) headers.set(name, value);
  } else if (mode === "append") {
    headers.append(name, value);
  } else if (isSharedField(name)) {
    addValue(headers, name, value);
  } else {
    headers.set(name, value);
  }
}

/** Puts headers on a response; an upgrade whose headers cannot be changed gets copied. */
export function withHeaders(
  response: Response,
  staged: readonly StagedHeader[],
  put: (headers: Fields, header: StagedHeader) => void,
  removed?: string,
): Response {
  const change = (target: Response): Response => {
    const headers = fieldsOf(target);
    if (removed !== undefined) headers.delete(removed);
    for (const header of staged) put(headers, header);
    return target;
  };

  try {
    return change(response);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return change(ownResponse(response));
  }
}

export function stagedOf({ headers }: Response): StagedHeader[] {
  return Array.from(headers, ([name, value]) => ({ name, value, mode: "set" }));
}

export function isCookie({ name }: StagedHeader): boolean {
  return name.length === "set-cookie".length && name.toLowerCase() === "set-cookie";
}

/** Whether a field says something of the very body that it is sent with. */
export function describesBody(name: string): boolean {
  const lower = name.toLowerCase();
  return (lower.startsWith("content-") && !lower.startsWith("content-security-policy")) ||
    lower === "etag" || lower === "last-modified" || lower === "accept-ranges";
}

/** Whether a header that was set for a response that failed may be sent with the error. */
export function fitsError({ name, value }: StagedHeader): boolean {
  const lower = name.toLowerCase();
  if (describesBody(lower) || lower === "expires" || lower === "location") return false;
  return lower !== "cache-control" || /\b(?:no-store|no-cache|private)\b/i.test(value);
}

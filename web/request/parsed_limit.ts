/** The limit on a body that becomes strings and objects, which take many times its size of the heap. */
import { followCopies, lineageOf } from "../../_internal/net/request_copies.ts";
import { HttpError } from "../http_error.ts";

/** The densest JSON, `[{},{},…]`, takes about 25 times as much, which a heap of 256 MB still holds. */
export const MAX_PARSED_BYTES = 4_194_304;

const raisedLimits = new WeakMap<Request, number>();
let isAnyRaised = false;

/** Lets a request, and those that later take its place, be parsed up to a larger size. */
export function raiseParsedLimit(request: Request, maxBytes: number): void {
  if (maxBytes <= MAX_PARSED_BYTES) return;
  followCopies();
  isAnyRaised = true;
  raisedLimits.set(request, maxBytes);
}

/** The most bytes of a request's body that may be parsed. */
export function parsedLimitOf(request: Request): number {
  if (!isAnyRaised) return MAX_PARSED_BYTES;
  for (const known of lineageOf(request)) {
    const maxBytes = raisedLimits.get(known);
    if (maxBytes !== undefined) return maxBytes;
  }
  return MAX_PARSED_BYTES;
}

/** The error for more text than a limit allows. */
export function tooLargeToParse(maxBytes: number): HttpError {
  return new HttpError(413, `Cannot parse a body of over ${maxBytes} bytes; see bodyLimit()`);
}

/** @throws {HttpError} 413 if a request's body of this size must not be parsed. */
export function checkParsedSize(request: Request, sizeBytes: number): void {
  if (!(sizeBytes > MAX_PARSED_BYTES)) return;
  const maxBytes = parsedLimitOf(request);
  if (sizeBytes > maxBytes) throw tooLargeToParse(maxBytes);
}

/**
 * The request whose cookies a response has. A middleware may keep what `next()` gave it, and return
 * that to other users.
 *
 * The owner is a header until the response is handed over, so it goes wherever the cookies go: into
 * `new Response(body, response)`, or into a cache that stores the headers.
 */
import type { Fields } from "../request/headers.ts";
import { isUpgrade } from "./copy_response.ts";
import { fieldsOf, TextResponse } from "./text_response.ts";

const OWNER_FIELD = "groundwork-cookie-owner";

/** Spares a route without middleware a look at the headers, which ends Deno's fast path. */
const owned = new WeakSet<Response>();

/** Tells this process from the others that share a cache. */
let processName: string | undefined;
let ownerCount = 0;

/** Returns a name for a request. */
export function newOwner(): string {
  return `${processName ??= crypto.randomUUID().slice(-12)}-${++ownerCount}`;
}

/** Most stand-ins have no headers yet, and asking would make them. */
function presentFieldsOf(response: Response): Fields | undefined {
  const unread = TextResponse.unread(response);
  return unread === undefined ? response.headers : unread.headers;
}

export function hasCookies(response: Response): boolean {
  return presentFieldsOf(response)?.has("set-cookie") === true;
}

/** Notes whose cookies a response has. An upgrade belongs to one connection anyway. */
export function noteOwner(response: Response, owner: string): void {
  if (owned.has(response) || isUpgrade(response)) return;
  fieldsOf(response).set(OWNER_FIELD, owner);
  markOwned(response);
}

function markOwned(response: Response): void {
  owned.add(response);
  Object.defineProperty(response, "clone", {
    value: cloneAsOwned,
    configurable: true,
    writable: true,
  });
}

function cloneAsOwned(this: Response): Response {
  const clone: Response = Object.getPrototypeOf(this).clone.call(this);
  markOwned(clone);
  return clone;
}

/** Whether an owner was noted for this very response, or for the one that it is a clone of. */
export function isOwned(response: Response): boolean {
  return owned.has(response);
}

export function ownerOf(response: Response): string | undefined {
  return presentFieldsOf(response)?.get(OWNER_FIELD) ?? undefined;
}

export function forgetOwner(response: Response): void {
  if (!isUpgrade(response)) fieldsOf(response).delete(OWNER_FIELD);
}

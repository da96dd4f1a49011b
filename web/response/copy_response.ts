/**
 * A handler may return the same response to many users, from a constant or a cache. So a request's
 * headers go on a copy, and never on the object that a handler gave.
 */
import { isDecoded, isOfCodedBody, ownResponse } from "./decoded_response.ts";
import {
  bodyOf,
  isStreamedWhole,
  readResponse,
  withCheckedFields,
} from "../server/http1_response.ts";
import { bindUnlessNative } from "../request/bound_stream.ts";
import { TextResponse } from "./text_response.ts";
import { withBody } from "../request/headers.ts";

const BODY_MEMBERS = [
  "body",
  "bodyUsed",
  "arrayBuffer",
  "blob",
  "bytes",
  "formData",
  "json",
  "text",
] as const;

interface StreamOwner {
  noteStream(body: ReadableStream<Uint8Array> | null): void;
}

const upgrades = new WeakSet<Response>();
const takenOver = new WeakSet<Response>();

/** Whether a request has copied a response, and so cancels its stream if that is not sent. */
export function isTakenOver(response: Response): boolean {
  return takenOver.has(response);
}

/** Marks a response that stands for one connection's upgrade, and that its server must get back. */
export function markUpgrade(response: Response): Response {
  upgrades.add(response);
  return response;
}

/** Whether a response stands for an upgrade. Those of our own servers do not have status 101. */
export function isUpgrade(response: Response): boolean {
  return response.status === 101 || upgrades.has(response);
}

/**
 * Returns a response with headers of its own. A whole body stays whole, and a program's stream is
 * bound to the present async context. An upgrade cannot be shared, so it is returned as it is.
 *
 * @param owner Is told of the copy's body, if that is a stream.
 * @throws {TypeError} If the body has been read.
 */
export function copyResponse(response: Response, owner?: StreamOwner): Response {
  if (isUpgrade(response)) return response;
  const copy = TextResponse.copy(response) ?? copyPlatformResponse(response, owner);
  copyNotes(response, copy);

  const prototype = Object.getPrototypeOf(response);
  if (onlyExtendsResponse(prototype)) Object.setPrototypeOf(copy, prototype);
  return copy;
}

/** Returns the platform's own response for a stand-in, and any other as it is. */
export function toPlatformResponse(response: Response): Response {
  const standIn: unknown = response;
  if (!(standIn instanceof TextResponse)) return response;

  const isUnread = TextResponse.unread(response) !== undefined;
  const real = isUnread ? copyPlatformResponse(response) : TextResponse.real(standIn);
  copyNotes(response, real);
  return real;
}

/** Returns a response that `Deno.serve()` sends with its length, which it does not for a stream. */
export function withKnownLength(response: Response): Response {
  return isStreamedWhole(response) ? copyResponse(response) : response;
}

/** Handlers may leave notes for their middleware on a response. */
function copyNotes(response: Response, copy: Response): void {
  for (const name of Object.keys(response)) Reflect.set(copy, name, Reflect.get(response, name));
}

/** Returns a response with the same headers and a whole body, which it owns. It makes no stream. */
export function withWholeBody(response: Response, body: string | Uint8Array | null): Response {
  return TextResponse.withBody(response, body, response.status) ??
    withBody(response, body as BodyInit | null);
}

/** Whether it is a subclass that leaves the headers and the body to the platform. */
function onlyExtendsResponse(prototype: object): boolean {
  if (prototype === TextResponse.prototype || !(prototype instanceof Response)) return false;

  for (let level = prototype; level instanceof Response; level = Object.getPrototypeOf(level)) {
    const overrides = (name: string) => name !== "constructor" && name in Response.prototype;
    if (Object.getOwnPropertyNames(level).some(overrides)) return false;
  }
  return true;
}

function copyPlatformResponse(response: Response, owner?: StreamOwner): Response {
  if (isDecoded(response)) return shareStream(response, ownResponse(response), owner);

  // Bun fills in the type of a file only while its body is untouched.
  if ("Bun" in globalThis) void response.headers;
  const body = bodyOf(response);
  if (body instanceof ReadableStream) {
    return shareStream(response, new Response(bindUnlessNative(body), response), owner);
  }
  if (body === null) return new Response(null, response);

  const { status, statusText, fields } = readResponse(response);
  // Checking the options is most of the constructor's work.
  const init = status === 200 && statusText === "" ? undefined : { status, statusText };
  const copy = new Response(body as BodyInit, init);
  copy.headers.delete("content-type");
  return withCheckedFields(copy, fields);
}

/**
 * Lets an original still be cloned after a copy has taken its stream, and returns the copy. The
 * platform's `clone()` would lock that stream, and to split it in advance would buffer every body.
 */
function shareStream(original: Response, copy: Response, owner?: StreamOwner): Response {
  if (owner !== undefined) takenOver.add(original);
  owner?.noteStream(copy.body);
  const value = () => cloneThrough(original, copy);
  Reflect.defineProperty(original, "clone", { value, configurable: true, writable: true });
  return copy;
}

function cloneThrough(original: Response, copy: Response): Response {
  const clone = copy.clone();

  // The copy's headers belong to one request, and may hold its cookies.
  const wasDecoded = isDecoded(original);
  for (const name of [...clone.headers.keys()]) clone.headers.delete(name);
  for (const [name, value] of original.headers) {
    if (!wasDecoded || !isOfCodedBody(name)) clone.headers.append(name, value);
  }

  // The copy has a new stream now, and the original's is locked.
  for (const name of BODY_MEMBERS) {
    const get = () => {
      const member = copy[name];
      return typeof member === "function" ? member.bind(copy) : member;
    };
    Reflect.defineProperty(original, name, { get, configurable: true });
  }
  return clone;
}

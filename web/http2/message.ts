/** Validates header fields as a request, a response or trailers: RFC 9113, section 8. */
import { isValidHost } from "../server/http1_parser.ts";
import type { HeaderField } from "./hpack.ts";
import type { Http2Request } from "./stream.ts";

/** A message that breaks the rules: its stream is reset with `protocol_error`. */
export class MalformedMessage extends Error {}

const NAME = /^[!#$%&'*+\-.^_`|~0-9a-z]+$/;
/** Also a space or a tab at either end: RFC 9113, section 8.2.1. */
const BAD_VALUE = /[\0\r\n]|^[\t ]|[\t ]$/;
/** As in a request line of HTTP/1.1, which a proxy may make of it. */
const PATH = /^\/[!->@-~]*(?:\?[!-~\x80-\xff]*)?$/;
const CONTENT_LENGTH = /^\d{1,15}$/;

/** A message's head as this end needs it. */
export interface ReceivedRequest extends Http2Request {
  /** The length that the fields state, or -1. */
  readonly contentLength: number;
}

function refuse(message: string): never {
  throw new MalformedMessage(message);
}

/**
 * Checks fields of which none may be a pseudo-header field, from an index on.
 *
 * @returns The length that `content-length` states, or -1.
 */
function checkFields(fields: readonly HeaderField[], from: number): number {
  let contentLength = -1;
  for (let index = from; index < fields.length; index++) {
    const [name, value] = fields[index]!;
    if (!NAME.test(name)) {
      refuse(name[0] === ":" ? "A pseudo-header field is misplaced" : "A field's name is invalid");
    }
    if (BAD_VALUE.test(value)) refuse(`The value of ${name} is invalid`);
    switch (name) {
      case "connection":
      case "proxy-connection":
      case "keep-alive":
      case "transfer-encoding":
      case "upgrade":
        refuse(`The field ${name} belongs to HTTP/1`);
        break;
      case "te":
        if (value !== "trailers") refuse("te may only be trailers");
        break;
      case "content-length": {
        const length = CONTENT_LENGTH.test(value) ? Number(value) : -1;
        if (length < 0 || (contentLength >= 0 && contentLength !== length)) {
          refuse("The content-length is invalid");
        }
        contentLength = length;
      }
    }
  }
  return contentLength;
}

/**
 * Reads a request's fields.
 *
 * @throws {MalformedMessage} If they are none.
 */
export function readRequest(fields: readonly HeaderField[]): ReceivedRequest {
  let method, scheme, authority, path, protocol: string | undefined;
  let index = 0;
  for (; index < fields.length; index++) {
    const [name, value] = fields[index]!;
    if (name.charCodeAt(0) !== 0x3a) break;
    let before: string | undefined;
    if (name === ":method") [before, method] = [method, value];
    else if (name === ":path") [before, path] = [path, value];
    else if (name === ":scheme") [before, scheme] = [scheme, value];
    else if (name === ":authority") [before, authority] = [authority, value];
    else if (name === ":protocol") [before, protocol] = [protocol, value];
    else refuse(`${name} is unknown`);
    if (before !== undefined) refuse(`${name} occurs twice`);
    if (BAD_VALUE.test(value)) refuse(`The value of ${name} is invalid`);
  }
  const contentLength = checkFields(fields, index);
  if (method === undefined || !/^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/.test(method)) {
    refuse("The method is missing or invalid");
  }
  const rest = fields.slice(index);
  if (method === "CONNECT" && protocol === undefined) {
    if (authority === undefined || scheme !== undefined || path !== undefined) {
      refuse("CONNECT has :authority, and no :scheme and :path");
    }
    return { method, scheme: "", authority, path: "", fields: rest, contentLength };
  }
  if (scheme === undefined || path === undefined) refuse(":scheme or :path is missing");
  if (!PATH.test(path) && !(path === "*" && method === "OPTIONS")) refuse(":path is invalid");
  if (protocol !== undefined && method !== "CONNECT") refuse(":protocol needs CONNECT");
  const request = { method, scheme, authority: authority ?? "", path, fields: rest, contentLength };
  return protocol === undefined ? request : { ...request, protocol };
}

/**
 * Whether a URL can be put together from a request's parts, none holding a piece of another: section
 * 8.3.1. gRPC needs none, and its clients name Unix sockets and resolvers as the authority.
 */
export function hasValidUrl({ scheme, authority, path, fields }: Http2Request): boolean {
  let host = authority;
  for (const field of fields) {
    if (field[0] !== "host") continue;
    host ||= field[1];
    if (host.toLowerCase() !== field[1].toLowerCase()) return false;
  }
  return isValidHost(host) && (scheme === "https" || scheme === "http" || path === "");
}

/** A response's head, final or interim. */
export interface ReceivedResponse {
  status: number;
  fields: HeaderField[];
  /** The length that the fields state, or -1. */
  contentLength: number;
}

/**
 * Reads a response's fields.
 *
 * @throws {MalformedMessage} If they are none.
 */
export function readResponseHead(fields: readonly HeaderField[]): ReceivedResponse {
  const [name, status] = fields[0] ?? refuse("There are no fields");
  if (name !== ":status" || !/^[1-9]\d\d$/.test(status)) refuse(":status is missing or invalid");
  const contentLength = checkFields(fields, 1);
  return { status: Number(status), fields: fields.slice(1), contentLength };
}

/**
 * Checks the fields behind a body.
 *
 * @throws {MalformedMessage} If they are not valid trailers.
 */
export function checkTrailers(fields: readonly HeaderField[]): void {
  checkFields(fields, 0);
}

/**
 * Checks fields that are about to be sent.
 *
 * @throws {TypeError} If the peer would have to refuse them.
 */
export function checkOutgoing(fields: readonly HeaderField[]): void {
  try {
    checkFields(fields, 0);
  } catch (error) {
    throw new TypeError(`Cannot send these header fields: ${(error as Error).message}`);
  }
}

/** The head of a response on an HTTP/1 connection, and how the end of its body is marked. */
import { Buffer } from "node:buffer";
import type { RequestHead } from "./http1_parser.ts";
import type { HeadMemo, Outgoing } from "./http1_response.ts";
import { listOf } from "../request/headers.ts";
import { findStatusText } from "../response/status_text.ts";

/** How the end of a response's body is marked. */
export const enum Framing {
  /** There is none. */
  None,
  /** By its length. */
  Length,
  Chunked,
  /** By the end of the connection. */
  Close,
}

/** A head in Latin-1, and what it promises. */
export interface ResponseHead {
  text: string;
  /** Whether the connection goes on after the response. */
  keep: boolean;
  framing: Framing;
}

const statusLines = new Map<number, string>();

/** The first line of a response. */
export function statusLine(status: number, statusText: string): string {
  if (statusText !== "") return `HTTP/1.1 ${status} ${statusText}\r\n`;
  let line = statusLines.get(status);
  if (line === undefined) {
    line = `HTTP/1.1 ${status} ${findStatusText(status) ?? ""}\r\n`;
    statusLines.set(status, line);
  }
  return line;
}

/** Whether responses of the status have no body, whatever they say: RFC 9112, section 6.3. */
function hasNoBody(status: number): boolean {
  return status === 204 || status === 304;
}

/**
 * Makes the head of a response.
 *
 * @param bodyLength The length of the body, -1 where it is not known.
 * @param keep Whether the connection may go on, as far as the request says.
 * @throws {TypeError} If the response states another length than its body has.
 */
export function makeHead(
  request: RequestHead,
  outgoing: Outgoing,
  bodyLength: number,
  mayKeep: boolean,
  dateLine: string,
): ResponseHead {
  const { status, fields } = outgoing;
  let keep = mayKeep;
  let text = statusLine(status, outgoing.statusText);
  let stated: string | undefined;
  let hasDate = false;
  for (let index = 0; index < fields.length; index++) {
    const [name, value] = fields[index]!;
    // Names are compared in lower case only where their length fits: most make no string.
    switch (name.length) {
      case 4:
        hasDate ||= name.toLowerCase() === "date";
        break;
      case 10:
        if (name.toLowerCase() === "connection") {
          if (listOf(value).includes("close")) keep = false;
          continue;
        }
        if (name.toLowerCase() === "keep-alive") continue;
        break;
      case 14:
        if (name.toLowerCase() === "content-length") {
          // A handler that copies headers may say it twice; the same twice is once.
          if (stated !== undefined && stated !== value) stated = `${stated}, ${value}`;
          else stated = value;
          continue;
        }
        break;
      case 17:
        if (name.toLowerCase() === "transfer-encoding") continue;
        break;
    }
    text += `${name}: ${value}\r\n`;
  }
  if (!hasDate) text += dateLine;
  if (stated !== undefined && !/^\d+$/.test(stated)) {
    const [length, ...others] = listOf(stated);
    if (others.some((other) => other !== length) || !/^\d+$/.test(length ?? "")) {
      throw new TypeError(`Cannot send a response with a Content-Length of "${stated}"`);
    }
    stated = length!;
  }
  let framing = Framing.Length;
  if (hasNoBody(status) || request.method === "HEAD") {
    framing = Framing.None;
    const length = stated ?? (bodyLength > 0 ? String(bodyLength) : undefined);
    if (length !== undefined && status !== 204) text += `Content-Length: ${length}\r\n`;
  } else if (stated !== undefined) {
    if (bodyLength >= 0 && Number(stated) !== bodyLength) {
      throw new TypeError(
        `A response's body of ${bodyLength} bytes does not fit its Content-Length of ${stated}`,
      );
    }
    text += `Content-Length: ${stated}\r\n`;
  } else if (bodyLength >= 0) {
    text += `Content-Length: ${bodyLength}\r\n`;
  } else if (request.minorVersion === 1) {
    framing = Framing.Chunked;
    text += "Transfer-Encoding: chunked\r\n";
  } else {
    framing = Framing.Close;
    keep = false;
  }
  text += keep ? "Connection: keep-alive\r\n\r\n" : "Connection: close\r\n\r\n";
  return { text, keep, framing };
}

/** The most bytes of a body's length and the empty line after it. */
export const MAX_LENGTH_BYTES = 20;

/**
 * The bytes of a head up to the value of `Content-Length`, for a response that has a content type and
 * no other field; `undefined` for a status without a body. They are made once a second for each type.
 */
export function rememberedHead(
  memo: HeadMemo,
  status: number,
  dateLine: string,
): Uint8Array | undefined {
  if (memo.status === status && memo.dateLine === dateLine) return memo.bytes;
  if (hasNoBody(status)) return undefined;
  const [[name, value]] = memo.fields as [[string, string]];
  const text = `${statusLine(status, "")}${name}: ${value}\r\n${dateLine}` +
    "Connection: keep-alive\r\nContent-Length: ";
  memo.status = status;
  memo.dateLine = dateLine;
  return memo.bytes = Uint8Array.from(Buffer.from(text, "latin1"));
}

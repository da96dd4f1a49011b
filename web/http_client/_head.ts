/** The head of an HTTP/1 response, read as strictly as the server reads requests: RFC 9112. */
import { Buffer } from "node:buffer";
import { listOf } from "../request/headers.ts";
import type { ByteBuffer } from "../server/http1_input.ts";
import { FieldScanner, readLength } from "../server/http1_parser.ts";
import type { HttpClientLimits } from "./types.ts";
import type { Field } from "./message.ts";
import { repairHead } from "./_repair_head.ts";

/** A status line and its fields. */
export interface ResponseHead {
  readonly status: number;
  readonly statusText: string;
  readonly fields: Field[];
  /** The bytes that the head took. */
  readonly sizeBytes: number;
  /** The stated length of the body, -1 where there is none. */
  contentLength: number;
  chunked: boolean;
  /** How long the server keeps the connection, less a margin: 0 if it closes it. */
  keepAliveMs: number;
}

const STATUS_LINE = /^HTTP\/1\.[01] [1-9]\d\d(?: [\t\x20-\x7e\x80-\xff]*)?\r\n/;
const REASON_START = "HTTP/1.1 200 ".length;
const LF = 0x0a;
const CR = 0x0d;
const H = 0x48;

/** Takes one head after another. The same bytes are given again, longer, until one is complete. */
export class ResponseParser {
  readonly #limits: HttpClientLimits;
  readonly #scanner = new FieldScanner();
  #statusLineBytes = 0;
  /** Where the next line begins, from the head's start. */
  #line = 0;
  /** Interim responses count for the head that follows, so that they have an end. */
  #interimBytes = 0;

  constructor(limits: HttpClientLimits) {
    this.#limits = limits;
  }

  /**
   * @returns `undefined` where more input is needed.
   * @throws {Error} If the bytes are not a head, or exceed a limit.
   */
  parse(buffer: ByteBuffer, start: number, end: number): ResponseHead | undefined {
    const isComplete = this.#scan(buffer, start, end);
    const sizeBytes = this.#interimBytes + (isComplete ? this.#line : end - start);
    if (sizeBytes > this.#limits.headerBytes) throw new Error("Header fields too large");
    if (!isComplete) return undefined;
    const text = buffer.latin1Slice(start, start + this.#line);
    const head = readHead(text, this.#statusLineBytes, this.#scanner.spans);
    this.#interimBytes = head.status < 200 ? sizeBytes : 0;
    this.#scanner.spans = [];
    this.#line = this.#statusLineBytes = 0;
    return head;
  }

  #scan(buffer: ByteBuffer, start: number, end: number): boolean {
    if (start < end && buffer[start] !== H) throw new Error("Invalid status line");
    while (this.#statusLineBytes === 0) {
      if (start + this.#line >= end) return false;
      if (buffer[start + this.#line++] === LF) this.#statusLineBytes = this.#line;
    }
    const { headerCount } = this.#limits;
    while (true) {
      const next = this.#scanner.line(buffer, start + this.#line, end, start, headerCount);
      if (next === 0) return false;
      this.#line = Math.abs(next) - start;
      if (next < 0) return true;
    }
  }
}

/** Like {@linkcode ResponseParser}, but repairs a head that it refuses. The connection is not reused then. */
export class LenientResponseParser {
  readonly #limits: HttpClientLimits;
  #strict: ResponseParser;
  /** How far the head has been searched for its end, once the strict parser has refused it. */
  #searched: number | undefined;
  #repairedBytes = 0;

  constructor(limits: HttpClientLimits) {
    this.#limits = limits;
    this.#strict = new ResponseParser(limits);
  }

  parse(buffer: ByteBuffer, start: number, end: number): ResponseHead | undefined {
    if (this.#searched === undefined) {
      try {
        const head = this.#strict.parse(buffer, start, end);
        if (head !== undefined && this.#repairedBytes > 0) head.keepAliveMs = 0;
        return head;
      } catch (error) {
        if (buffer[start] !== H) throw error;
        this.#strict = new ResponseParser(this.#limits);
        this.#searched = 0;
      }
    }
    const sizeBytes = this.#findEnd(buffer, start, end);
    if (this.#repairedBytes + (sizeBytes ?? end - start) > this.#limits.headerBytes) {
      throw new Error("Header fields too large");
    }
    if (sizeBytes === undefined) return undefined;
    this.#searched = undefined;
    this.#repairedBytes += sizeBytes;
    const repaired = Buffer.from(
      repairHead(buffer.latin1Slice(start, start + sizeBytes)),
      "latin1",
    );
    const head = this.#strict.parse(repaired as ByteBuffer, 0, repaired.length)!;
    return { ...head, sizeBytes, keepAliveMs: 0 };
  }

  /** Returns the length of the head with its empty line, if that has arrived. */
  #findEnd(buffer: ByteBuffer, start: number, end: number): number | undefined {
    for (let at = start + Math.max(2, this.#searched!); at < end; at++) {
      const before = buffer[at - 1] === CR ? at - 2 : at - 1;
      if (buffer[at] === LF && buffer[before] === LF) return at + 1 - start;
    }
    this.#searched = end - start;
    return undefined;
  }
}

function readHead(text: string, statusLineBytes: number, spans: number[]): ResponseHead {
  if (!STATUS_LINE.test(text)) throw new Error("Invalid status line");
  const fields: Field[] = [];
  for (let at = 0; at < spans.length; at += 4) {
    const name = text.slice(spans[at], spans[at + 1]).toLowerCase();
    fields.push([name, text.slice(spans[at + 2], spans[at + 3])]);
  }
  const head: ResponseHead = {
    status: Number(text.slice(REASON_START - 4, REASON_START - 1)),
    statusText: text.slice(REASON_START, statusLineBytes - 2),
    fields,
    sizeBytes: text.length,
    contentLength: -1,
    chunked: false,
    keepAliveMs: Infinity,
  };
  const isHttp10 = text[7] === "0";
  readFraming(head, isHttp10);
  head.keepAliveMs = keepAliveMs(fields, isHttp10);
  return head;
}

/** Section 6.3, without any of the cases in which two readers could disagree. */
function readFraming(head: ResponseHead, isHttp10: boolean): void {
  for (const field of head.fields) {
    const isLength = field[0] === "content-length";
    if (!isLength && field[0] !== "transfer-encoding") continue;
    if (head.chunked || head.contentLength >= 0) {
      throw new Error("More than one Content-Length or Transfer-Encoding");
    }
    if (isLength) head.contentLength = readLength(field[1]);
    else if (!isHttp10 && field[1].toLowerCase() === "chunked") head.chunked = true;
    else throw new Error("Invalid Transfer-Encoding");
  }
}

function keepAliveMs(fields: readonly Field[], isHttp10: boolean): number {
  let isKept = !isHttp10;
  let timeoutMs = Infinity;
  for (const field of fields) {
    if (field[0] === "connection") {
      const options = field[1] === "keep-alive" ? [field[1]] : listOf(field[1]);
      if (options.includes("close")) return 0;
      isKept ||= options.includes("keep-alive");
    } else if (field[0] === "keep-alive") {
      const seconds = /\btimeout=(\d+)/i.exec(field[1])?.[1];
      if (seconds !== undefined) timeoutMs = Math.max(0, Number(seconds) - 1) * 1_000;
    }
  }
  return isKept ? timeoutMs : 0;
}

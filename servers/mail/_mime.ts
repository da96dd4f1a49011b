/** The tree of a message's parts (RFC 5322, 2045 and 2046). Any bytes give a tree. */
import { Buffer } from "node:buffer";
import { decodeCharset, decodeLongText, decodeTransfer } from "./_decode.ts";
import { type Parameterized, parseParameterized } from "./_fields.ts";
import { LongText } from "./_long_text.ts";

/** A header field. Its value is unfolded, and its encoded words are not decoded. */
export type Field = readonly [name: string, value: string];

const MAX_DEPTH = 32;
const MAX_PARTS = 1_000;
/** Lines that only begin like a boundary. Each level of nesting would look at all of them again. */
const MAX_NEAR_BOUNDARIES = 100_000;
/** For the headers of all parts together. */
const MAX_HEADER_BYTES = 2 ** 19;
/** RFC 2046 allows 70, which some mailers exceed. */
const MAX_BOUNDARY_LENGTH = 256;
const NOT_ASCII = /[\x80-\xff]/;
const FIELD_START = /^([!-9;-~]+)[ \t]*:/;
const MEDIA_TYPE = /^[\w!#$&^.+-]+\/[\w!#$&^.+-]+/;
const [TAB, LF, CR, SPACE, DASH] = [0x09, 0x0a, 0x0d, 0x20, 0x2d];

/** The state that all parts of a message share while it is read. */
class Reading {
  /** The ways in which the message is malformed, each a sentence. */
  readonly defects = new Set<string>();
  partsLeft = MAX_PARTS;
  nearBoundariesLeft = MAX_NEAR_BOUNDARIES;
  headerBytesLeft = MAX_HEADER_BYTES;
}

function splitHeader(source: Buffer, reading: Reading): { fields: Field[]; body: Buffer } {
  const fields: [string, string][] = [];
  let at = 0;

  while (at < source.length) {
    const end = source.indexOf(LF, at) + 1 || source.length;
    reading.headerBytesLeft -= end - at;
    if (reading.headerBytesLeft < 0) {
      reading.defects.add(`Its headers are larger than ${MAX_HEADER_BYTES} bytes.`);
      break;
    }

    const line = source.toString("latin1", at, end).replace(/\r?\n$/, "");
    if (line === "") {
      at = end;
      break;
    }

    const start = FIELD_START.exec(line);
    const isMboxLine = at === 0 && line.startsWith("From ");
    if (start !== null) fields.push([start[1]!, line.slice(start[0].length)]);
    else if (/^[ \t]/.test(line) && fields.length > 0) fields.at(-1)![1] += line;
    else if (!isMboxLine) {
      reading.defects.add("A header has a line that is not a field.");
      break;
    }
    at = end;
  }

  const decode = (value: string) =>
    (NOT_ASCII.test(value) ? decodeCharset(Buffer.from(value, "latin1")) : value).trim();
  return {
    fields: fields.map(([name, value]) => [name, decode(value)]),
    body: source.subarray(at),
  };
}

/** The line break before a boundary belongs to the boundary. */
function endOfPart(body: Buffer, boundaryStart: number): number {
  return boundaryStart - (body[boundaryStart - 2] === CR ? 2 : 1);
}

/** Returns the pieces between the boundaries, without the preamble and the epilogue. */
function splitMultipart(body: Buffer, boundary: string, reading: Reading): Buffer[] {
  const delimiter = Buffer.from(`--${boundary.trimEnd()}`);
  const atLineStart = Buffer.from(`\n${delimiter}`);
  const nextDelimiter = (from: number): number => {
    if (from === 0 && body.subarray(0, delimiter.length).equals(delimiter)) return 0;
    const lineBreak = body.indexOf(atLineStart, from);
    return lineBreak < 0 ? -1 : lineBreak + 1;
  };

  const pieces: Buffer[] = [];
  let start: number | undefined;

  for (let at = nextDelimiter(0); at >= 0; at = nextDelimiter(at + 1)) {
    let end = at + delimiter.length;
    const isLast = body[end] === DASH && body[end + 1] === DASH;
    if (isLast) end += 2;
    while (body[end] === SPACE || body[end] === TAB || body[end] === CR) end++;
    if (end < body.length && body[end] !== LF) {
      if (--reading.nearBoundariesLeft >= 0) continue;
      reading.defects.add(`More than ${MAX_NEAR_BOUNDARIES} of its lines begin like a boundary.`);
      return pieces;
    }

    if (start !== undefined) pieces.push(body.subarray(start, endOfPart(body, at)));
    if (isLast) return pieces;
    if (--reading.partsLeft < 0) {
      reading.defects.add(`It has more than ${MAX_PARTS} parts.`);
      return pieces;
    }
    start = end + 1;
  }

  if (start === undefined) return [];
  reading.defects.add("A multipart body lacks its closing boundary.");
  const end = body.at(-1) === LF ? endOfPart(body, body.length) : body.length;
  return [...pieces, body.subarray(start, end)];
}

/** A message, or a part of one. An attached message is a part without children. */
export class Part {
  /** Its place, as in IMAP: `1.2` is the second child of the first. The message has an empty one. */
  readonly path: string;
  readonly source: Buffer;
  readonly fields: readonly Field[];
  /** The body in its transfer encoding. */
  readonly body: Buffer;
  /** The media type in lower case, such as `text/plain`. */
  readonly type: string;
  readonly parameters: ReadonlyMap<string, string>;
  readonly disposition: Parameterized;
  readonly children: readonly Part[];

  private constructor(source: Buffer, path: string, defaultType: string, reading: Reading) {
    this.path = path;
    this.source = source;
    ({ fields: this.fields, body: this.body } = splitHeader(source, reading));

    const { value, parameters } = parseParameterized(this.field("content-type"));
    this.type = MEDIA_TYPE.exec(value)?.[0] ?? defaultType;
    this.parameters = parameters;
    this.disposition = parseParameterized(this.field("content-disposition"));
    this.children = this.type.startsWith("multipart/") ? this.#readChildren(reading) : [];
  }

  /** Reads a message, and says in which ways it is malformed. */
  static parse(source: Uint8Array): { root: Part; defects: string[] } {
    const reading = new Reading();
    const bytes = Buffer.from(source.buffer, source.byteOffset, source.length);
    const root = new Part(bytes, "", "text/plain", reading);
    return { root, defects: [...reading.defects] };
  }

  #readChildren(reading: Reading): Part[] {
    if (this.path.split(".").length > MAX_DEPTH) {
      reading.defects.add(`Its parts are nested more than ${MAX_DEPTH} deep.`);
      return [];
    }

    const boundary = this.parameters.get("boundary") ?? "";
    const isUsable = boundary !== "" && boundary.length <= MAX_BOUNDARY_LENGTH;
    const pieces = isUsable ? splitMultipart(this.body, boundary, reading) : [];
    if (pieces.length === 0) reading.defects.add("A multipart body has no parts.");

    const prefix = this.path === "" ? "" : `${this.path}.`;
    const defaultType = this.type === "multipart/digest" ? "message/rfc822" : "text/plain";
    return pieces.map((piece, index) =>
      new Part(piece, `${prefix}${index + 1}`, defaultType, reading)
    );
  }

  /** Returns the values of the fields with a name, which is given in lower case. */
  values(name: string): string[] {
    return valuesOf(this.fields, name);
  }

  /** Returns the first of those values. */
  field(name: string): string | undefined {
    return this.values(name)[0];
  }

  /** Its name in URLs: its path, or `0` for the message. */
  get id(): string {
    return this.path || "0";
  }

  /** Its file name, or an empty string. */
  get filename(): string {
    return (this.disposition.parameters.get("filename") ?? this.parameters.get("name") ?? "")
      .trim();
  }

  /** Its `Content-ID` without the angle brackets, or an empty string. */
  get contentId(): string {
    return withoutBrackets(this.field("content-id") ?? "");
  }

  /** Its `Content-Transfer-Encoding` in lower case, or an empty string. */
  get transferEncoding(): string {
    return parseParameterized(this.field("content-transfer-encoding")).value;
  }

  /** Returns its decoded body. */
  content(): Buffer {
    return decodeTransfer(this.body, this.transferEncoding);
  }

  /** Returns its decoded body as text. Line breaks stay as they are. */
  text(): LongText {
    return new LongText(() => decodeLongText(this.content(), this.parameters.get("charset")));
  }

  /** Returns the parts below it that have no children, or itself if it has none. */
  leaves(): Part[] {
    return this.children.length === 0 ? [this] : this.children.flatMap((child) => child.leaves());
  }
}

/** Returns the values of the fields with a name, which is given in lower case. */
export function valuesOf(fields: readonly Field[], name: string): string[] {
  return fields.filter(([key]) => key.toLowerCase() === name).map(([, value]) => value);
}

/** Turns `<id>` into `id`. */
export function withoutBrackets(id: string): string {
  return id.replace(/^<|>$/g, "");
}

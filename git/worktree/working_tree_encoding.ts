/**
 * Files whose attribute `working-tree-encoding` names another encoding than UTF-8: text of the
 * worktree to the blob's UTF-8, and back.
 *
 * @module
 */
import { type ByteString, fromByteString, toByteString } from "../_bytes.ts";
import { reencode } from "../text/encoding.ts";
import { GitError } from "../errors.ts";

/** An encoding of two or four bytes a unit. */
interface Wide {
  readonly bytes: 2 | 4;
  /** `undefined` where a byte order mark says it. */
  readonly bigEndian: boolean | undefined;
  /** Whether files begin with a mark. */
  readonly marked: boolean;
}

function wideEncoding(name: string): Wide | undefined {
  const match = /^utf-?(16|32)(le|be)?(-bom)?$/i.exec(name);
  if (match === null || (match[3] !== undefined && match[2]?.toLowerCase() !== "le")) {
    return undefined;
  }
  const order = match[2]?.toLowerCase();
  return {
    bytes: match[1] === "16" ? 2 : 4,
    bigEndian: order === undefined || match[3] !== undefined ? undefined : order === "be",
    marked: order === undefined || match[3] !== undefined,
  };
}

/** The byte order that a mark at the beginning names. */
function markOf(data: Uint8Array, bytes: 2 | 4): "big" | "little" | undefined {
  const [a, b, c, d] = data;
  if (bytes === 2) {
    return a === 0xfe && b === 0xff ? "big" : a === 0xff && b === 0xfe ? "little" : undefined;
  }
  if (a === 0 && b === 0 && c === 0xfe && d === 0xff) return "big";
  return a === 0xff && b === 0xfe && c === 0 && d === 0 ? "little" : undefined;
}

function failed(path: ByteString, from: string, to: string): GitError {
  return new GitError("encoding", `Cannot convert '${path}' from ${from} to ${to}`);
}

/**
 * The UTF-8 text of a file. Throws `GitError` ("encoding") where the file isn't in its encoding, or
 * where a byte order mark is missing or in the way.
 */
export function decodeFile(path: ByteString, data: Uint8Array, encoding: string): Uint8Array {
  const wide = wideEncoding(encoding);
  if (wide === undefined) {
    const text = reencode(toByteString(data), encoding, "UTF-8");
    if (text === undefined) throw failed(path, encoding, "UTF-8");
    return fromByteString(text);
  }
  const mark = markOf(data, wide.bytes), family = `UTF-${wide.bytes * 8}`;
  // `UTF-16LE-BOM` names its byte order, so a file may lack the mark.
  if (wide.marked && mark === undefined && !/-bom$/i.test(encoding)) {
    throw new GitError(
      "encoding",
      `'${path}' lacks the byte order mark that ${encoding} needs\n` +
        `hint: For a file without one, set working-tree-encoding to ${family}LE or ${family}BE.`,
    );
  }
  if (!wide.marked && mark !== undefined) {
    throw new GitError(
      "encoding",
      `'${path}' has a byte order mark, which ${encoding} does not allow\n` +
        `hint: For a file with one, set working-tree-encoding to ${family}.`,
    );
  }
  const bigEndian = wide.bigEndian ?? mark === "big";
  const body = mark === undefined ? data : data.subarray(wide.bytes);
  const text = body.length % wide.bytes === 0
    ? readWide(new DataView(body.buffer, body.byteOffset, body.length), wide.bytes, !bigEndian)
    : undefined;
  if (text === undefined || !text.isWellFormed()) throw failed(path, encoding, "UTF-8");
  return new TextEncoder().encode(text);
}

const CHUNK = 8_192;

function readWide(view: DataView, bytes: 2 | 4, littleEndian: boolean): string | undefined {
  let text = "";
  for (let at = 0; at < view.byteLength;) {
    const codes: number[] = [];
    for (; at < view.byteLength && codes.length < CHUNK; at += bytes) {
      codes.push(bytes === 2 ? view.getUint16(at, littleEndian) : view.getUint32(at, littleEndian));
    }
    if (bytes === 2) text += String.fromCharCode(...codes);
    else if (codes.some((code) => code > 0x10_ffff)) return undefined;
    else text += String.fromCodePoint(...codes);
  }
  return text;
}

/** The file that a UTF-8 blob becomes; marks are written as `iconv` does, in little-endian order. */
export function encodeFile(path: ByteString, data: Uint8Array, encoding: string): Uint8Array {
  const wide = wideEncoding(encoding);
  if (wide === undefined) {
    const text = reencode(toByteString(data), "UTF-8", encoding);
    if (text === undefined) throw failed(path, "UTF-8", encoding);
    return fromByteString(text);
  }
  let text: string;
  try {
    text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(data);
  } catch {
    throw failed(path, "UTF-8", encoding);
  }
  if (wide.marked) text = `\uFEFF${text}`;
  const littleEndian = wide.bigEndian !== true;
  const units = wide.bytes === 2
    ? Array.from({ length: text.length }, (_, index) => text.charCodeAt(index))
    : Array.from(text, (character) => character.codePointAt(0)!);
  const out = new Uint8Array(units.length * wide.bytes);
  const view = new DataView(out.buffer);
  units.forEach((unit, index) => {
    if (wide.bytes === 2) view.setUint16(index * 2, unit, littleEndian);
    else view.setUint32(index * 4, unit, littleEndian);
  });
  return out;
}

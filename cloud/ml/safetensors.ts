/**
 * The safetensors format: the length of a header as 8 little-endian bytes; the header, a JSON object
 * of `{ dtype, shape, data_offsets: [start, end] }` by name, with strings under `__metadata__`; and
 * the tensors' little-endian elements, which must cover the rest without gaps.
 */
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import { checkValue } from "../../_internal/options.ts";
import { isRecord } from "../../_internal/records.ts";
import { isShape, type Shape, sizeOf } from "./_shapes.ts";
import { MlError } from "./errors.ts";
import { checkTensor, record, type Tensor } from "./tensor.ts";

/** The contents of a safetensors file. */
export interface Safetensors {
  /** The tensors by name. */
  tensors: Record<string, Tensor>;
  /** The file's own notes. */
  metadata: Record<string, string>;
}

const HEADER_AT = 8;
const MAX_HEADER_BYTES = 100_000_000;
const METADATA = "__metadata__";

const word = new DataView(new ArrayBuffer(4));

function brainToNumber(bits: number): number {
  word.setUint32(0, bits << 16);
  return word.getFloat32(0);
}

const TYPES = new Map<unknown, [bytes: number, read: (view: DataView, at: number) => number]>([
  ["F64", [8, (view, at) => view.getFloat64(at, true)]],
  ["F32", [4, (view, at) => view.getFloat32(at, true)]],
  ["F16", [2, (view, at) => view.getFloat16(at, true)]],
  ["BF16", [2, (view, at) => brainToNumber(view.getUint16(at, true))]],
  ["I64", [8, (view, at) => Number(view.getBigInt64(at, true))]],
  ["I32", [4, (view, at) => view.getInt32(at, true)]],
  ["I16", [2, (view, at) => view.getInt16(at, true)]],
  ["I8", [1, (view, at) => view.getInt8(at)]],
  ["U64", [8, (view, at) => Number(view.getBigUint64(at, true))]],
  ["U32", [4, (view, at) => view.getUint32(at, true)]],
  ["U16", [2, (view, at) => view.getUint16(at, true)]],
  ["U8", [1, (view, at) => view.getUint8(at)]],
  ["BOOL", [1, (view, at) => view.getUint8(at)]],
]);

/** Returns the error for a damaged file. The default offset is that of the header. */
export function damaged(reason: string, offset: number = HEADER_AT): MlError {
  return new MlError("invalid_weights", `Cannot read weights at offset ${offset}: ${reason}`, {
    offset,
  });
}

function areStrings(value: unknown): value is Record<string, string> {
  return isRecord(value) && Object.values(value).every((item) => typeof item === "string");
}

/** A checksum of the elements, which the format itself lacks. Other programs ignore it. */
const CHECKSUM = "groundwork.crc32c";
/**
 * Other programs copy the metadata into files whose elements they reorder or change. They drop the
 * space before this colon, so the checksum counts only where it is spelled this way.
 */
const OWN_CHECKSUM = `"${CHECKSUM}" :`;

/** Elements in row-major order, with their shape. */
interface Elements<Data> {
  readonly shape: Shape;
  readonly data: Data;
}

/** An array of a model without layers. These keep 64 bits, so that timestamps stay apart. */
export type ModelArray = Elements<Float64Array>;

/** Writes tensors as a safetensors file of 32-bit floats. */
export function encodeSafetensors(
  tensors: Readonly<Record<string, Tensor>>,
  metadata: Readonly<Record<string, string>> = {},
): Uint8Array<ArrayBuffer> {
  const owner = "encodeSafetensors()";
  checkValue(owner, "tensors", tensors, {
    expected: "a plain object of tensors",
    test: (value) => isRecord(value) && !(Symbol.iterator in value) && !(METADATA in value),
  });
  checkValue(owner, "metadata", metadata, {
    expected: "a plain object of strings",
    test: (value) => areStrings(value) && !(Symbol.iterator in value),
  });
  for (const tensor of Object.values(tensors)) checkTensor(owner, tensor);
  return writeFile(tensors, 4, metadata);
}

function writeFile(
  arrays: Readonly<Record<string, Elements<ArrayLike<number>>>>,
  width: 4 | 8,
  metadata: Readonly<Record<string, string>>,
): Uint8Array<ArrayBuffer> {
  let end = 0;
  const entries = Object.entries(arrays).map(([name, { shape }]) => [
    name,
    { dtype: `F${width * 8}`, shape, data_offsets: [end, end += sizeOf(shape) * width] },
  ]);
  const body = new Uint8Array(end), view = new DataView(body.buffer);
  let at = 0;
  for (const { data } of Object.values(arrays)) {
    for (let i = 0; i < data.length; i++, at += width) {
      if (width === 4) view.setFloat32(at, data[i]!, true);
      else view.setFloat64(at, data[i]!, true);
    }
  }
  const notes = { ...metadata, [CHECKSUM]: String(crc32c(body)) };
  const header = new TextEncoder().encode(
    JSON.stringify(Object.fromEntries([[METADATA, notes], ...entries]))
      .replace(`"${CHECKSUM}":`, OWN_CHECKSUM),
  );
  const bodyAt = HEADER_AT + Math.ceil(header.length / 8) * 8, bytes = new Uint8Array(bodyAt + end);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(bodyAt - HEADER_AT), true);
  bytes.fill(0x20, HEADER_AT, bodyAt).set(header, HEADER_AT);
  bytes.set(body, bodyAt);
  return bytes;
}

function readHeader(
  bytes: Uint8Array,
  view: DataView,
): [Record<string, unknown>, bodyAt: number, hasOwnChecksum: boolean] {
  if (bytes.length < HEADER_AT) throw damaged("the file ends before its header", bytes.length);
  const length = view.getBigUint64(0, true);
  if (length > Math.min(MAX_HEADER_BYTES, bytes.length - HEADER_AT)) {
    const cause = bytes[0] === 0x50 && bytes[1] === 0x4b
      ? "it is a ZIP archive, as torch.save() writes, not safetensors"
      : "it is cut off or not safetensors";
    throw damaged(`a header of ${length} bytes does not fit the file; ${cause}`, 0);
  }
  const bodyAt = HEADER_AT + Number(length);
  let header: unknown, text: string;
  try {
    text = new TextDecoder("utf-8", { fatal: true }).decode(
      bytes.subarray(HEADER_AT, bodyAt),
    );
    header = JSON.parse(text);
  } catch (error) {
    const position = /position (\d+)/.exec((error as Error).message)?.[1];
    throw damaged("the header is not JSON", HEADER_AT + Number(position ?? 0));
  }
  if (!isRecord(header)) throw damaged("the header is not an object");
  return [header, bodyAt, text.includes(OWN_CHECKSUM)];
}

function readFile<Data extends Float32Array | Float64Array>(
  bytes: Uint8Array,
  Floats: new (length: number) => Data,
): { arrays: [name: string, Elements<Data>][]; metadata: Record<string, string> } {
  checkValue("decodeSafetensors()", "bytes", bytes, "bytes");
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const [{ [METADATA]: notes = {}, ...header }, bodyAt, hasOwnChecksum] = readHeader(bytes, view);
  if (notes !== null && !areStrings(notes)) throw damaged("the metadata must be strings");
  const entries = Object.entries(header).map(([name, entry]) => {
    const { dtype, shape, data_offsets: range } = isRecord(entry) ? entry : {} as typeof header;
    const type = TYPES.get(dtype);
    if (!isShape(shape) || !isShape(range) || range.length !== 2) {
      throw damaged(`"${name}" lacks a valid shape or range`);
    }
    if (type === undefined) {
      throw damaged(`"${name}" has the unsupported type ${JSON.stringify(dtype)}`);
    }
    return {
      name,
      type,
      shape: shape as Shape,
      start: bodyAt + range[0]!,
      end: bodyAt + range[1]!,
    };
  }).sort((a, b) => a.start - b.start || a.end - b.end);
  let at = bodyAt;
  for (const { name, type: [width], shape, start, end } of entries) {
    if (start !== at) throw damaged(`"${name}" leaves a gap or overlaps another tensor`, at);
    if (end - start !== sizeOf(shape) * width) {
      throw damaged(`"${name}" has ${end - start} bytes, which do not fit its shape`, start);
    }
    if (end > bytes.length) throw damaged(`the file ends within "${name}"`, bytes.length);
    at = end;
  }
  if (at < bytes.length) throw damaged("bytes follow the last tensor", at);
  const { [CHECKSUM]: checksum, ...metadata } = notes ?? {};
  if (hasOwnChecksum && checksum !== String(crc32c(bytes.subarray(bodyAt)))) {
    throw damaged("the elements from here on do not match their checksum", bodyAt);
  }
  const arrays = entries.map(
    ({ name, type: [width, read], shape, start }): [string, Elements<Data>] => {
      const data = new Floats(sizeOf(shape));
      for (let i = 0; i < data.length; i++) data[i] = read(view, start + i * width);
      return [name, { shape, data }];
    },
  );
  return { arrays, metadata };
}

/**
 * Reads a safetensors file. Elements of other types are converted to 32-bit floats.
 *
 * @throws {MlError} `invalid_weights`, with the `offset` of the damage.
 */
export function decodeSafetensors(bytes: Uint8Array): Safetensors {
  const { arrays, metadata } = readFile(bytes, Float32Array);
  const tensors = arrays.map((
    [name, { data, shape }],
  ) => [name, record("decodeSafetensors()", data, shape)]);
  return { tensors: Object.fromEntries(tensors), metadata };
}

/** Joins rows of one length. */
export function arrayOfRows(rows: readonly (readonly number[])[]): ModelArray {
  return { shape: [rows.length, rows[0]!.length], data: Float64Array.from(rows.flat()) };
}

/** Splits an array into its rows. There are none unless it has two axes and some elements. */
export function rowsOfArray(array: ModelArray | undefined): number[][] {
  if (array?.shape.length !== 2 || array.data.length === 0) return [];
  const [length, width] = array.shape as [number, number];
  return Array.from({ length }, (_, i) => [...array.data.subarray(i * width, (i + 1) * width)]);
}

/**
 * Writes a model of this module: its arrays, and its other settings as JSON beside its kind and
 * version. The arrays have 32-bit floats in version 1, and 64-bit floats from version 2 on. Only a
 * `TableModel` has later versions: its columns may have parts, terms and spellings from version 3 on,
 * and a decimal separator and an order of dates from version 4 on.
 */
export function encodeModel(
  kind: string,
  settings: object,
  arrays: Readonly<Record<string, ModelArray>>,
): Uint8Array<ArrayBuffer> {
  const version = kind === "TableModel" ? "4" : "2";
  return writeFile(arrays, 8, { kind, version, settings: JSON.stringify(settings) });
}

/** Reads a file of {@linkcode encodeModel}. The caller checks the settings and arrays. */
export function decodeModel(
  kind: string,
  bytes: Uint8Array,
): { settings: Record<string, unknown>; arrays: Record<string, ModelArray> } {
  const { arrays, metadata } = readFile(bytes, Float64Array);
  if (metadata.kind !== kind) {
    throw damaged(`the file holds ${metadata.kind ?? "plain tensors"}, not ${kind}`);
  }
  if (!["1", "2", "3", "4"].includes(metadata.version!)) {
    throw damaged(`version ${metadata.version} needs a newer release`);
  }
  let settings: unknown;
  try {
    settings = JSON.parse(metadata.settings ?? "");
  } catch {
    throw damaged("the settings are not JSON");
  }
  if (!isRecord(settings)) throw damaged("the settings are not an object");
  return { settings, arrays: Object.fromEntries(arrays) };
}

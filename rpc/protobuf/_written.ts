import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { copyResult, type EncodeOptions } from "../internal.ts";

const FIRST_BYTES = 4_096;
/** A larger buffer is given back after use. */
const KEPT_BYTES = 1_048_576;

let spare: ProtobufWriter | undefined;

/** Runs `write` with a writer that is kept for the next call, and returns a copy of what it wrote. */
export function written<T>(
  write: (writer: ProtobufWriter, value: T) => void,
  value: T,
  depth: number,
  options?: EncodeOptions,
): Uint8Array<ArrayBuffer> {
  // A getter of the message may encode another one meanwhile: it then gets a writer of its own.
  const writer = spare ?? new ProtobufWriter(FIRST_BYTES);
  spare = undefined;
  writer.length = 0;
  writer.depth = depth;
  write(writer, value);
  const result = copyResult(writer.bytes, writer.length, options);
  if (writer.bytes.length <= KEPT_BYTES) spare = writer;
  return result;
}

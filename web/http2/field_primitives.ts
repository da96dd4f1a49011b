/** The integers and strings that HPACK and QPACK write alike. */
import type { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { encodeHuffman, huffmanLength } from "./huffman.ts";

/** Writes an integer whose first byte has `flags` above the bits of `prefix`: RFC 7541, section 5.1. */
export function writeInteger(sink: ByteWriter, flags: number, prefix: number, value: number): void {
  sink.byte(flags | Math.min(value, prefix));
  if (value >= prefix) sink.varint(value - prefix);
}

/** Writes a string; the bit above `prefix` says whether it has Huffman's code. */
export function writeString(sink: ByteWriter, flags: number, prefix: number, text: string): void {
  const codedLength = huffmanLength(text);
  if (Number.isNaN(codedLength)) {
    throw new TypeError("Cannot send a header field that is not Latin-1 text");
  }
  const isCoded = codedLength < text.length;
  const length = isCoded ? codedLength : text.length;
  writeInteger(sink, isCoded ? flags | (prefix + 1) : flags, prefix, length);
  sink.reserve(length);
  const { bytes, length: at } = sink;
  if (isCoded) encodeHuffman(text, bytes, at);
  else for (let index = 0; index < length; index++) bytes[at + index] = text.charCodeAt(index);
  sink.length += length;
}

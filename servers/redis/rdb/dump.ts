/** The payloads of DUMP and FUNCTION DUMP: RDB records, a version and a CRC. */
import { Crc64 } from "./crc64.ts";
import { LIBRARY, MAX_VERSION, RDB_VERSION, writeLibrary } from "./file.ts";
import { MODULE_TYPE } from "./json_value.ts";
import { RdbError, RdbReader } from "./reader.ts";
import { RdbWriter } from "./writer.ts";
import { readValue } from "./read_value.ts";
import {
  allocate,
  CommandError,
  type Latin1Buffer,
  toByteString,
  toHeapString,
  type Value,
  writeLatin1,
} from "../data/values.ts";
import { VERSION_OF_TYPE, writeType, writeValue } from "./write_value.ts";

/** The payload of DUMP: type, value, version, CRC. */
export function dumpBytes(value: Value): Uint8Array {
  const writer = new RdbWriter();
  writeType(writer, value);
  writeValue(writer, value);
  return sealed(writer, VERSION_OF_TYPE.get(writer.view()[0]!));
}

/** The payload of DUMP as a byte string. @throws the reply when the heap has no room for it. */
export function dumpValue(value: Value): string {
  return toHeapString(dumpBytes(value));
}

/** The payload of FUNCTION DUMP: libraries, version, CRC. */
export function dumpLibraries(sources: readonly string[]): string {
  const writer = new RdbWriter();
  for (const source of sources) writeLibrary(writer, source);
  return toByteString(sealed(writer));
}

/** The libraries of a payload, or undefined when it is damaged. */
export function restoreLibraries(payload: string, maxVersion: number): string[] | undefined {
  const bytes = unsealed(payload, 10, maxVersion);
  if (bytes === undefined) return undefined;
  const reader = new RdbReader(bytes, 0, bytes.length - 10);
  const sources: string[] = [];
  try {
    while (reader.left > 0) {
      if (reader.byte() !== LIBRARY) return undefined;
      sources.push(reader.string());
    }
    return sources;
  } catch (error) {
    if (error instanceof RdbError) return undefined;
    throw error;
  }
}

/** Adds version and CRC. */
function sealed(writer: RdbWriter, version = RDB_VERSION): Uint8Array {
  writer.byte(version);
  writer.byte(0);
  const crc = new Crc64();
  crc.update(writer.view());
  writer.raw(toByteString(crc.bytes()));
  return writer.take();
}

/** The value of a DUMP payload; undefined for a wrong version or checksum. @throws the reply to bad data. */
export function restoreValue(payload: string, maxVersion = MAX_VERSION): Value | undefined {
  const bytes = unsealed(payload, 11, maxVersion);
  if (bytes === undefined) return undefined;
  try {
    const reader = new RdbReader(bytes, 1, bytes.length - 10);
    const value = readValue(reader, bytes[0]!);
    if (value !== undefined && reader.left === 0) return value;
  } catch (error) {
    if (!(error instanceof RdbError)) throw error;
  }
  throw new CommandError("ERR Bad data format");
}

/** The bytes of a payload whose version and CRC are right. */
function unsealed(payload: string, least: number, maxVersion: number): Latin1Buffer | undefined {
  const bytes = allocate(payload.length);
  writeLatin1(bytes, payload);
  if (bytes.length < least) return undefined;
  const end = bytes.length - 10;
  // As Redis does, it refuses payloads of later versions. But every server that has JSON today writes those.
  if (bytes.readUInt16LE(end) > (bytes[0] === MODULE_TYPE ? MAX_VERSION : maxVersion)) {
    return undefined;
  }
  const crc = new Crc64();
  crc.update(bytes, 0, end + 2);
  return crc.bytes().every((byte, i) => byte === bytes[end + 2 + i]) ? bytes : undefined;
}

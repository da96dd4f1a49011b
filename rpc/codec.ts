import { extensionOf, fromExtension } from "./codecs/class_extensions.ts";
import { DIRECT } from "./codecs/direct.ts";
import type { ByteReader } from "./codecs/byte_reader.ts";
import { checkExact, checkJsonInstances, checkJsonNumber, replaced } from "./codecs/instances.ts";
import { encodeWith, type ValueWriter, withMarks, type Write } from "./codecs/value_writer.ts";
import { decodeWholeCbor, readCbor, writeCbor } from "./cbor.ts";
import { CodecError } from "./codec_error.ts";
import { decodeMessagePack, readMessagePack, writeMessagePack } from "./message_pack.ts";

/**
 * The description of a message that a codec gets.
 *
 * @category Codecs
 */
export interface CodecMessage {
  /** The service's name. */
  readonly service: string;
  /** The method's name. */
  readonly method: string;
  /** `arguments`: the array of them. `request`: an item of a streamed argument. `response`: a result, or an item of one. */
  readonly kind: "arguments" | "request" | "response";
}

/**
 * How values become bytes. Both ends need one of the same name.
 *
 * To preserve the types that the built-in codecs do, build a codec of your own on the `encode()` and
 * `decode()` of {@linkcode messagePackCodec} or {@linkcode cborCodec}.
 *
 * @category Codecs
 */
export interface RpcCodec {
  /** What the handshake calls it. */
  readonly name: string;
  /** Writes a value. */
  encode(value: unknown, message: CodecMessage): Uint8Array;
  /** Reads a value. The bytes are the codec's to keep. */
  decode(bytes: Uint8Array, message: CodecMessage): unknown;
}

/**
 * A codec that also works without a call, as for a snapshot or a file.
 *
 * @category Codecs
 */
export interface StandaloneCodec extends RpcCodec {
  /**
   * Writes a value.
   *
   * @example
   * ```ts
   * import { messagePackCodec } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals([...messagePackCodec.encode([1, 2])], [0x92, 1, 2]);
   * ```
   */
  encode(value: unknown, message?: CodecMessage): Uint8Array;
  /**
   * Reads a value.
   *
   * @example
   * ```ts
   * import { messagePackCodec } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(messagePackCodec.decode(new Uint8Array([0x92, 1, 2])), [1, 2]);
   * ```
   */
  decode(bytes: Uint8Array, message?: CodecMessage): unknown;
}

/** A codec of this module: it writes and reads in place. */
export interface DirectCodec extends StandaloneCodec {
  /** Tells it from a program's codec. */
  readonly [DIRECT]: true;
  /** Appends a value to a writer. */
  write(writer: ValueWriter, value: unknown): void;
  /** Reads a value up to the reader's end. MessagePack converts its extensions with `extension`. */
  read(reader: ByteReader, extension?: (type: number, data: Uint8Array) => unknown): unknown;
}

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

function writeJson(writer: ValueWriter, value: unknown): void {
  let text: string | undefined;
  try {
    text = JSON.stringify(value);
    if (typeof value === "object" && value !== null) checkJsonInstances(value);
    else if (typeof value === "number") checkJsonNumber(value);
  } catch (cause) {
    if (cause instanceof CodecError) throw cause;
    throw new CodecError("unsupported", `Cannot write JSON: ${(cause as Error).message}`, {
      cause,
    });
  }
  if (text === undefined) {
    throw new CodecError("unsupported", `Cannot write a ${typeof value} in JSON`);
  }
  writer.reserve(text.length * 3);
  writer.utf8(text);
}

function readJson(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(decoder.decode(bytes));
  } catch (cause) {
    throw new CodecError("invalid", `Cannot read JSON: ${(cause as Error).message}`, { cause });
  }
}

const directJson: DirectCodec = {
  [DIRECT]: true,
  name: "json",
  encode: (value: unknown) => encodeWith(writeJson, value),
  decode: readJson,
  write: writeJson,
  read(reader) {
    const start = reader.skip(reader.end - reader.pos);
    return readJson(reader.buf.subarray(start, reader.pos));
  },
};

/**
 * JSON: a `Date` arrives as a string; `bigint`, bytes, `Map`, `Set`, `NaN` and `Infinity` are
 * errors.
 *
 * @category Codecs
 */
export const jsonCodec: StandaloneCodec = directJson;

/** Makes a binary codec. Its name has the version of its marks, which both ends must share. */
function markingCodec(
  name: string,
  write: Write,
  read: DirectCodec["read"],
  decode: StandaloneCodec["decode"],
): DirectCodec {
  const marked = withMarks(write);
  return {
    [DIRECT]: true,
    name,
    encode: (value) => encodeWith(marked, value),
    decode,
    write: marked,
    read(reader, extension) {
      reader.preservesTypes = true;
      return read(reader, extension);
    },
  };
}

/**
 * MessagePack, the default: bytes, `Date`, `bigint`, `Map`, `Set` and `undefined` items arrive as
 * they were sent. So do a `URL`, an `ArrayBuffer` and Temporal's values among a call's arguments.
 *
 * @category Codecs
 */
export const messagePackCodec: StandaloneCodec = /* @__PURE__ */ markingCodec(
  "msgpack/4",
  writeMessagePack,
  readMessagePack,
  (bytes) => decodeMessagePack(bytes, { bigints: true, preserveTypes: true }),
);

/**
 * CBOR, which preserves the same types as MessagePack, but refuses a `URL`, an `ArrayBuffer` and
 * Temporal's values among a call's arguments.
 *
 * @category Codecs
 */
export const cborCodec: StandaloneCodec = /* @__PURE__ */ markingCodec(
  "cbor/3",
  writeCbor,
  readCbor,
  (bytes) => decodeWholeCbor(bytes, true),
);

/** The codecs that both ends have unless told otherwise, in the order of preference. */
export const DEFAULT_CODECS: readonly RpcCodec[] = [messagePackCodec, jsonCodec, cborCodec];

/**
 * Makes one of the three built-in codecs refuse every instance that would not arrive as one of its class, instead of writing its
 * fields or the result of its `toJSON()`. It checks what this end sends; the peer needs only the plain codec.
 *
 * @throws {TypeError} For any other codec.
 *
 * @example
 * ```ts
 * import { messagePackCodec, RpcClient, RpcServer, strictCodec } from "@groundwork/std/rpc";
 * import { assertRejects } from "@std/assert";
 *
 * class User {
 *   passwordHash = "secret";
 * }
 * const services = { Users: { get: () => new User() } };
 * await using server = new RpcServer({ services, codecs: [strictCodec(messagePackCodec)] });
 * await using client = await RpcClient.connect(server);
 * await assertRejects(() => client.call("Users.get"), Error, "an instance of User");
 * ```
 *
 * @category Codecs
 */
export function strictCodec(codec: RpcCodec): StandaloneCodec {
  if (!DEFAULT_CODECS.includes(codec)) {
    throw new TypeError("Cannot make a codec strict unless it is MessagePack, CBOR or JSON");
  }

  const inner = codec as DirectCodec;
  const write: Write = (writer, value) => {
    checkExact(value, codec === jsonCodec);
    inner.write(writer, value);
  };
  const strict: DirectCodec = { ...inner, write, encode: (value) => encodeWith(write, value) };
  return strict;
}

/** MessagePack between two ends that both have the extensions for built-in classes. */
const WITH_CLASSES = "msgpack+classes";

/** Returns the codecs that an end offers: MessagePack with built-in classes, and for other peers without. */
export function offeredCodecs(codecs: readonly RpcCodec[] = DEFAULT_CODECS): readonly RpcCodec[] {
  return codecs.flatMap((codec) =>
    DIRECT in codec && codec.name === messagePackCodec.name
      ? [{ ...codec, name: WITH_CLASSES }, codec]
      : codec
  );
}

/** Appends a value with any codec. */
export function writeValue(
  codec: RpcCodec,
  writer: ValueWriter,
  value: unknown,
  message: CodecMessage,
): void {
  if (!(DIRECT in codec)) return writer.append(codec.encode(value, message));

  // A function in an argument is a callback, which the method would miss.
  writer.omitsMethods = message.kind === "response";
  try {
    (codec as DirectCodec).write(writer, value);
  } finally {
    writer.omitsMethods = false;
  }
}

/**
 * Appends a value as `writeValue()` does. A client's types show what a result has lost, but a
 * method's cannot, so what a method gets keeps its built-in classes.
 *
 * @throws {CodecError} If the codec cannot carry one of them.
 */
export function writeInput(
  codec: RpcCodec,
  writer: ValueWriter,
  value: unknown,
  message: CodecMessage,
): void {
  if (message.kind === "response" || !(DIRECT in codec)) {
    return writeValue(codec, writer, value, message);
  }

  replaced.className = undefined;
  if (codec.name === WITH_CLASSES) writer.extensionOf = extensionOf;
  try {
    writeValue(codec, writer, value, message);
  } finally {
    writer.extensionOf = undefined;
  }
  if (replaced.className === undefined) return;

  throw new CodecError(
    "unsupported",
    `Cannot send an instance of ${replaced.className} to ${message.service}.${message.method}(): ` +
      `the server would not get one in ${codec.name}. Convert it to text or a Uint8Array`,
  );
}

/** Reads the value that fills the rest of the reader with any codec. */
export function readValue(codec: RpcCodec, reader: ByteReader, message: CodecMessage): unknown {
  if (!(DIRECT in codec)) return codec.decode(reader.bytes(reader.end - reader.pos), message);
  const hasClasses = message.kind !== "response" && codec.name === WITH_CLASSES;
  const value = (codec as DirectCodec).read(reader, hasClasses ? fromExtension : undefined);
  if (reader.pos !== reader.end) {
    throw new CodecError("invalid", "Cannot read: bytes follow the value");
  }
  return value;
}

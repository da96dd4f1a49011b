import { isPlainObject, isRawJson, setMember } from "../_internal/records.ts";
import type { RpcCodec } from "./codec.ts";
import { CodecError } from "./codec_error.ts";
import { MAX_DEPTH } from "./codecs/byte_reader.ts";
import { builtInNameOf } from "./codecs/instances.ts";
import { encodeWith, withMarks } from "./codecs/value_writer.ts";
import { decodeMessagePack, MessagePackExtension, writeMessagePack } from "./message_pack.ts";

/** The extension that holds a class's name, a space and the instance's text, in UTF-8. */
const AS_TEXT = 1;
const ARRAY_BUFFER = 2;

const TEXT_CLASS =
  /^(?:URL|Temporal\.(?:Instant|Duration|ZonedDateTime|Plain(?:Date|Time|DateTime|YearMonth|MonthDay)))$/;

/** Copies a value, with an extension in the place of each instance that has one. */
function withExtensions(value: unknown, depth: number): unknown {
  if (typeof value !== "object" || value === null || isRawJson(value)) return value;
  if (depth > MAX_DEPTH) {
    throw new CodecError("unsupported", `Cannot write more than ${MAX_DEPTH} levels`);
  }

  const copy = (part: unknown) => withExtensions(part, depth + 1);
  if (Array.isArray(value)) return value.map(copy);
  if (value instanceof Set) return new Set([...value].map(copy));
  if (value instanceof Map) return new Map([...value].map(([k, item]) => [copy(k), copy(item)]));
  if (value instanceof ArrayBuffer) {
    return new MessagePackExtension(ARRAY_BUFFER, new Uint8Array(value));
  }
  if (value instanceof Date || value instanceof Uint8Array) return value;

  const name = builtInNameOf(value) ?? "";
  if (TEXT_CLASS.test(name)) {
    return new MessagePackExtension(AS_TEXT, new TextEncoder().encode(`${name} ${value}`));
  }
  if (!isPlainObject(value)) {
    const reason = "it would not arrive as one";
    throw new CodecError(
      "unsupported",
      `Cannot write an instance of ${value.constructor?.name}: ${reason}`,
    );
  }

  const record = {};
  for (const [key, member] of Object.entries(value)) setMember(record, key, copy(member));
  return record;
}

function readExtension(type: number, data: Uint8Array): unknown {
  if (type === ARRAY_BUFFER) return Uint8Array.from(data).buffer;

  const content = new TextDecoder().decode(data);
  const [name = ""] = content.split(" ", 1);
  const text = content.slice(name.length + 1);
  if (type !== AS_TEXT || !TEXT_CLASS.test(name)) {
    throw new CodecError("invalid", "Cannot read an instance of an unknown class");
  }

  try {
    if (name === "URL") return new URL(text);
    return Reflect.get(globalThis as object, "Temporal")[name.slice("Temporal.".length)].from(text);
  } catch (cause) {
    throw new CodecError("invalid", `Cannot read an instance of ${name}`, { cause });
  }
}

/**
 * MessagePack in which arguments arrive as their types say. A `URL`, an `ArrayBuffer` and each class
 * of `Temporal` arrive as instances, and any other class that `messagePackCodec` would change is
 * refused. Results are written as by `messagePackCodec`, which is how a client's types show them.
 *
 * Both ends must list it in `codecs`. The server needs `Temporal` to receive its classes.
 *
 * @example
 * ```ts
 * import { classCodec, RpcClient, RpcServer } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const Links = { hostOf: (link: URL) => link.hostname };
 * await using server = new RpcServer({ services: { Links }, codecs: [classCodec] });
 * await using client = await RpcClient.connect(server, { codecs: [classCodec] });
 * const links = client.service<typeof Links>("Links");
 * assertEquals(await links.hostOf(new URL("https://example.com/a")), "example.com");
 * ```
 *
 * @category Codecs
 */
export const classCodec: RpcCodec = {
  name: "msgpack+classes",
  encode: (value, { kind }) =>
    encodeWith(withMarks(writeMessagePack), kind === "response" ? value : withExtensions(value, 0)),
  decode: (bytes, { kind }) =>
    decodeMessagePack(bytes, {
      bigints: true,
      preserveTypes: true,
      ...kind !== "response" && { extension: readExtension },
    }),
};

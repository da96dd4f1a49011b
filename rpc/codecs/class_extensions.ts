/** The extensions of MessagePack in which a `URL`, an `ArrayBuffer` and Temporal's values reach a method. */
import { CodecError } from "../codec_error.ts";
import { MessagePackExtension } from "../message_pack.ts";
import { builtInNameOf } from "./instances.ts";

/** A class's name, a space and the instance's text, in UTF-8. */
const AS_TEXT = 1;
const ARRAY_BUFFER = 2;
/** A program's own extension that has one of these three types: the type, then the data. */
const ESCAPED = 3;

const TEXT_CLASS =
  /^(?:URL|Temporal\.(?:Instant|Duration|ZonedDateTime|Plain(?:Date|Time|DateTime|YearMonth|MonthDay)))$/;

/** Returns the extension that stands for an instance, if its class has one. */
export function extensionOf(value: object): MessagePackExtension | undefined {
  if (value instanceof ArrayBuffer) {
    return new MessagePackExtension(ARRAY_BUFFER, new Uint8Array(value));
  }
  if (value instanceof MessagePackExtension && value.type >= AS_TEXT && value.type <= ESCAPED) {
    return new MessagePackExtension(ESCAPED, Uint8Array.from([value.type, ...value.data]));
  }

  const name = builtInNameOf(value);
  if (name === undefined || !TEXT_CLASS.test(name)) return undefined;
  // The copy of an argument that waits has only this method.
  const text = (value as { toJSON(): string }).toJSON();
  return new MessagePackExtension(AS_TEXT, new TextEncoder().encode(`${name} ${text}`));
}

/** Returns the value that an extension stands for. */
export function fromExtension(type: number, data: Uint8Array): unknown {
  if (type === ARRAY_BUFFER) return data.slice().buffer;
  if (type === ESCAPED) return new MessagePackExtension(data[0] ?? ESCAPED, data.slice(1));
  if (type !== AS_TEXT) return new MessagePackExtension(type, data);

  const content = new TextDecoder().decode(data);
  const [name = ""] = content.split(" ", 1);
  const text = content.slice(name.length + 1);
  if (!TEXT_CLASS.test(name)) throw new CodecError("invalid", "Cannot read an unknown class");

  try {
    if (name === "URL") return new URL(text);
    return Reflect.get(globalThis as object, "Temporal")[name.slice("Temporal.".length)].from(text);
  } catch (cause) {
    throw new CodecError("invalid", `Cannot read a ${name} here: send it as text`, { cause });
  }
}

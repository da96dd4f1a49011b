import { setMember } from "../../_internal/records.ts";
import { Lexer, SourceText, TokenStream } from "../../parser/mod.ts";
import { escapeBytes } from "./_escape.ts";
import { formatDouble, formatFloat } from "./_numbers.ts";
import {
  acceptStrings,
  LINE_PATTERN,
  parseIntLiteral,
  PROTO_PUNCTUATION,
  type ProtoToken,
  stringPattern,
} from "./_proto_tokens.ts";
import { extensionsIn } from "./_codec.ts";
import { respelled } from "./_message_values.ts";
import { checkRequired } from "./_required.ts";
import { CHECKS, entriesOf, toKey, toList } from "./_values.ts";
import { ProtobufError } from "./error.ts";
import type { ProtoRegistry } from "./registry.ts";
import type { FieldType, MessageType, ProtoMessage } from "./types.ts";
import { UNKNOWN_FIELDS, unknownFields } from "./unknown_fields.ts";

/** Options of {@linkcode MessageType.toText}. */
export interface TextWriteOptions {
  /**
   * Whether unknown fields are written, by their numbers. Such a text can't be read back.
   *
   * @default {false}
   */
  unknownFields?: boolean;
  /** Where the types of `Any` are looked up. @default {the message's own registry} */
  registry?: ProtoRegistry;
}

/** Options of {@linkcode MessageType.fromText}. */
export interface TextReadOptions {
  /** Where the types of `Any` are looked up. @default {the message's own registry} */
  registry?: ProtoRegistry;
}

const MAX_DEPTH = 100;
const ANY = "google.protobuf.Any";
const encoder = new TextEncoder();
const fatal = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Writes a message in text format, a field a line. */
export function toText(
  type: MessageType,
  message: ProtoMessage,
  options: TextWriteOptions = {},
): string {
  const lines: string[] = [];
  const registry = options.registry ?? type.file.registry;
  printMessage(type, message, "", lines, { ...options, registry }, MAX_DEPTH);
  return lines.length === 0 ? "" : `${lines.join("\n")}\n`;
}

function printMessage(
  type: MessageType,
  message: ProtoMessage,
  indent: string,
  lines: string[],
  options: TextWriteOptions,
  depth: number,
): void {
  if (depth < 0) throw new ProtobufError("too_deep", `Cannot write ${type.fullName}: too deep`);
  message = respelled(type, message);
  if (type.fullName === ANY && printAny(type, message, indent, lines, options, depth)) return;
  const fields = type.fields.toSorted((a, b) => a.number - b.number);
  for (const field of [...fields, ...extensionsIn(type, message)]) {
    const value = message[field.localName];
    if (value == null || !Object.hasOwn(message, field.localName)) continue;
    const name = textName(field);
    const print = (item: unknown) => {
      const checked = CHECKS[field.type](item, field);
      if (field.message === undefined) {
        lines.push(`${indent}${name}: ${scalarText(field, checked)}`);
        return;
      }
      lines.push(`${indent}${name} {`);
      printMessage(
        field.message,
        checked as ProtoMessage,
        `${indent}  `,
        lines,
        options,
        depth - 1,
      );
      lines.push(`${indent}}`);
    };
    if (field.map !== undefined) {
      const entries = [...entriesOf(value, field)].map(([key, item]) => ({
        key: toKey(key, field.map!.key),
        value: item,
      }));
      entries.sort((a, b) => compareKeys(a.key, b.key)).forEach(print);
    } else if (field.repeated) toList(value, field).forEach(print);
    else if (field.presence !== "implicit" || !isZero(value)) print(value);
  }
  if (options.unknownFields === true) printUnknown(message, indent, lines, depth);
}

function compareKeys(a: unknown, b: unknown): number {
  return (a as string) < (b as string) ? -1 : a === b ? 0 : 1;
}

function isZero(value: unknown): boolean {
  return (value === 0 && !Object.is(value, -0)) || value === 0n || value === "" ||
    value === false || (value instanceof Uint8Array && value.length === 0);
}

/** A group is named after its message where the file wrote it so. */
function textName(field: FieldType): string {
  if (field.isExtension) return field.localName;
  return isGroupLike(field) ? field.message!.name : field.name;
}

/** A field that looks like a group of proto2: its message is its sibling and has its name, capitals aside. */
function isGroupLike(field: FieldType): boolean {
  const { message } = field;
  return field.type === "group" && message !== undefined &&
    message.name.toLowerCase() === field.name && message.file === field.file &&
    message.parent === field.parent;
}

function scalarText(field: FieldType, value: unknown): string {
  switch (field.type) {
    case "string":
      return `"${escapeText(value as string)}"`;
    case "bytes":
      return `"${escapeBytes(value as Uint8Array)}"`;
    case "enum":
      return field.enum!.nameOf(value as number) ?? String(value);
    case "float":
      return formatFloat(value as number);
    case "double":
      return formatDouble(value as number);
    default:
      return String(value);
  }
}

/** Characters beyond ASCII stay readable. */
function escapeText(text: string): string {
  return text.replace(/[^\u0080-\uffff]+/g, (part) => escapeBytes(encoder.encode(part)));
}

/** An `Any` of a known type is written with its content. */
function printAny(
  type: MessageType,
  message: ProtoMessage,
  indent: string,
  lines: string[],
  options: TextWriteOptions,
  depth: number,
): boolean {
  const url = message[type.fields[0]!.localName] as string | undefined;
  const value = message.value as Uint8Array | undefined;
  const inner = options.registry!.find(url?.slice(url.lastIndexOf("/") + 1) ?? "");
  if (!url?.includes("/") || inner?.kind !== "message" || value === undefined) return false;
  let content: ProtoMessage;
  try {
    content = inner.decode(value);
  } catch {
    // Bytes that are not such a message are shown as bytes.
    return false;
  }
  lines.push(`${indent}[${url}] {`);
  printMessage(inner, content, `${indent}  `, lines, options, depth - 1);
  lines.push(`${indent}}`);
  return true;
}

function printUnknown(message: object, indent: string, lines: string[], depth: number): void {
  for (const { number, wireType, bytes } of unknownFields(message)) {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    if (wireType === 0) {
      const value = bytes.reduceRight((sum, byte) => sum << 7n | BigInt(byte & 0x7f), 0n);
      lines.push(`${indent}${number}: ${BigInt.asUintN(64, value)}`);
    } else if (wireType === 1) {
      lines.push(
        `${indent}${number}: 0x${view.getBigUint64(0, true).toString(16).padStart(16, "0")}`,
      );
    } else if (wireType === 5) {
      lines.push(`${indent}${number}: 0x${view.getUint32(0, true).toString(16).padStart(8, "0")}`);
    } else {
      const inner = { [UNKNOWN_FIELDS]: bytes };
      const nested: string[] = [];
      if (wireType === 2 && (bytes.length === 0 || depth <= 0 || !isMessage(inner))) {
        lines.push(`${indent}${number}: "${escapeBytes(bytes)}"`);
        continue;
      }
      printUnknown(inner, `${indent}  `, nested, depth - 1);
      lines.push(`${indent}${number} {`, ...nested, `${indent}}`);
    }
  }
}

function isMessage(message: object): boolean {
  try {
    unknownFields(message);
    return true;
  } catch {
    return false;
  }
}

let lexer: Lexer<ProtoToken> | undefined;

function textLexer(): Lexer<ProtoToken> {
  return lexer ??= new Lexer<ProtoToken>([
    { name: "comment", pattern: "[ \\t\\r\\n\\f\\v]+", skip: true },
    { name: "comment", pattern: `#${LINE_PATTERN}`, skip: true },
    { name: "name", pattern: "[A-Za-z_][A-Za-z0-9_]*" },
    { name: "int", pattern: "0[xX][0-9a-fA-F]+|0[0-7]*|[1-9][0-9]*" },
    {
      name: "float",
      pattern:
        "(([0-9]+\\.[0-9]*|\\.[0-9]+)([eE][+\\-]?[0-9]+)?|[0-9]+[eE][+\\-]?[0-9]+)[fF]?|(0|[1-9][0-9]*)[fF]",
    },
    { name: "string", pattern: stringPattern('"') },
    { name: "string", pattern: stringPattern("'") },
    ...PROTO_PUNCTUATION.map((literal) => ({ name: literal, literal })),
  ]);
}

/** Reads a message in text format. */
export function fromText(
  type: MessageType,
  text: string,
  options: TextReadOptions = {},
): ProtoMessage {
  if (typeof text !== "string") {
    throw new ProtobufError("invalid_text", `Cannot read ${type.fullName}: it needs a string`);
  }
  const stream = new TokenStream<ProtoToken>(textLexer(), new SourceText(text));
  const parser = new TextParser(stream, options.registry ?? type.file.registry);
  const message = parser.message(type, undefined, MAX_DEPTH);
  throwFirst(stream);
  checkRequired(type, message);
  return message;
}

/** Throws what the stream found first, if it found anything. */
export function throwFirst(stream: TokenStream<ProtoToken>): void {
  const first = stream.diagnostics[0];
  if (first === undefined) return;
  const { line, column } = stream.source.position(first.span.start);
  throw new ProtobufError("invalid_text", `${first.message} at line ${line}, column ${column}`, {
    offset: first.span.start,
  });
}

/** Reads the fields of a message. The first mistake ends it; it is in the stream's diagnostics. */
export class TextParser {
  readonly #s: TokenStream<ProtoToken>;
  readonly #registry: ProtoRegistry;

  constructor(stream: TokenStream<ProtoToken>, registry: ProtoRegistry) {
    this.#s = stream;
    this.#registry = registry;
  }

  /** Fields up to `close`, or to the end of the text. */
  message(type: MessageType, close: ">" | "}" | undefined, depth: number): ProtoMessage {
    const s = this.#s;
    const message = type.create();
    const seen = new Set<unknown>();
    if (depth < 0) s.error("messages nest too deep");
    while (!s.panicking && !(close === undefined ? s.atEnd : s.at(close))) {
      this.#field(type, message, seen, depth);
      if (!s.accept(",")) s.accept(";");
    }
    if (close !== undefined) s.expect(close);
    return message;
  }

  #field(type: MessageType, message: ProtoMessage, seen: Set<unknown>, depth: number): void {
    const s = this.#s;
    const span = s.span();
    let field: FieldType | undefined;
    if (s.accept("[")) {
      const name = this.#bracketName();
      if (name.includes("/")) return this.#any(type, message, name, seen, depth);
      const symbol = this.#registry.find(name);
      if (symbol?.kind === "field" && symbol.proto.extendee === `.${type.fullName}`) field = symbol;
      else return s.error(`${type.fullName} has no extension [${name}]`, { span });
    } else {
      if (!s.at("name")) return s.unexpected("a field's name");
      const name = s.text(s.advance());
      field = fieldByTextName(type, name);
      if (field === undefined) {
        if (type.proto.reservedName.includes(name)) return this.#skipValue(depth);
        return s.error(`${type.fullName} has no field '${name}'`, { span });
      }
    }
    if (!field.repeated) {
      const key = field.proto.oneofIndex ?? field;
      if (seen.has(key)) {
        return s.error(`'${field.name}' or another field of its oneof is set already`, { span });
      }
      seen.add(key);
    }
    if (!s.accept(":") && field.message === undefined) return s.unexpected("':'");
    if (field.repeated && s.accept("[")) {
      s.separated(",", "]", () => this.#put(message, field, this.#value(field, depth)));
    } else this.#put(message, field, this.#value(field, depth));
  }

  #put(message: ProtoMessage, field: FieldType, value: unknown): void {
    if (this.#s.panicking) return;
    if (field.map !== undefined) {
      const { key, value: item } = value as { key: unknown; value: unknown };
      setMember(
        message[field.localName],
        String(key ?? field.map.key.defaultValue),
        item ?? field.map.value.message?.create() ?? field.map.value.defaultValue,
      );
    } else if (field.repeated) (message[field.localName] ??= []).push(value);
    else message[field.localName] = value;
  }

  /** What stands between brackets: an extension's name or the URL of a type. */
  #bracketName(): string {
    const s = this.#s;
    let name = "";
    while (s.at("name") || s.at(".") || s.at("/") || s.at("-") || s.at("int")) {
      name += s.text(s.advance());
    }
    s.expect("]");
    return name;
  }

  #any(
    type: MessageType,
    message: ProtoMessage,
    url: string,
    seen: Set<unknown>,
    depth: number,
  ): void {
    const s = this.#s;
    if (type.fullName !== ANY) return s.error(`${type.fullName} is not an Any`);
    const inner = this.#registry.find(url.slice(url.lastIndexOf("/") + 1));
    if (inner?.kind !== "message") return s.error(`the type ${url} is not known`);
    if (seen.size > 0) return s.error("an Any has one content");
    for (const field of type.fields) seen.add(field);
    s.accept(":");
    const content = this.#block(inner, depth);
    if (s.panicking) return;
    message[type.fields[0]!.localName] = url;
    message.value = inner.encode(content!);
  }

  #block(type: MessageType, depth: number): ProtoMessage | undefined {
    const s = this.#s;
    const close = s.accept("{") ? "}" : s.accept("<") ? ">" : undefined;
    if (close === undefined) {
      s.unexpected("'{'");
      return undefined;
    }
    return this.message(type, close, depth - 1);
  }

  #value(field: FieldType, depth: number): unknown {
    const s = this.#s;
    if (field.message !== undefined) return this.#block(field.message, depth);
    const span = s.span();
    if (s.at("string")) {
      const bytes = acceptStrings(s, false);
      if (field.type === "bytes" || bytes === undefined) return bytes;
      if (field.type !== "string") return s.error(`${field.name} takes no string`, { span });
      try {
        return fatal.decode(bytes);
      } catch {
        return s.error("the string is not UTF-8", { span });
      }
    }
    const negative = s.accept("-");
    const text = s.text();
    const value = this.#number(field, negative, text);
    if (value === undefined) return s.unexpected(`a value for ${field.name} (${field.type})`);
    s.advance();
    try {
      return CHECKS[field.type](value, field);
    } catch (error) {
      return s.error((error as Error).message, { span });
    }
  }

  #number(field: FieldType, negative: boolean, text: string): unknown {
    const s = this.#s;
    const { type } = field;
    if (type === "string" || type === "bytes") return undefined;
    if (type === "bool") {
      if (negative) return undefined;
      if (s.at("int")) {
        const value = parseIntLiteral(text);
        return value === 0n ? false : value === 1n ? true : undefined;
      }
      if (["true", "True", "t"].includes(text)) return true;
      return ["false", "False", "f"].includes(text) ? false : undefined;
    }
    if (type === "enum" && s.at("name")) {
      return negative ? undefined : field.enum!.values[text];
    }
    if (type === "float" || type === "double") {
      const word = text.toLowerCase();
      // Octal and hexadecimal literals are whole numbers only.
      const value = s.at("name")
        ? word === "inf" || word === "infinity" ? Infinity : word === "nan" ? NaN : undefined
        : s.at("float") || /^(0|[1-9]\d*)$/.test(text)
        ? Number(text.replace(/[fF]$/, ""))
        : undefined;
      if (value === undefined) return undefined;
      // A literal beyond the range of a float is infinite, as in C.
      const fitting = type === "float" ? Math.fround(value) : value;
      return negative ? -fitting : fitting;
    }
    if (!s.at("int")) return undefined;
    const value = parseIntLiteral(text);
    const signed = negative ? -value : value;
    if (type !== "enum") return signed;
    const number = Number(signed);
    return field.enum!.closed && field.enum!.nameOf(number) === undefined ? undefined : number;
  }

  /** Passes over the value of a reserved name. */
  #skipValue(depth: number): void {
    const s = this.#s;
    if (depth < 0) return s.error("messages nest too deep");
    s.accept(":");
    if (s.accept("[")) {
      s.separated(",", "]", () => this.#skipValue(depth - 1));
      return;
    }
    const close = s.accept("{") ? "}" : s.accept("<") ? ">" : undefined;
    if (close === undefined) {
      s.accept("-");
      if (s.at("string")) acceptStrings(s);
      else if (s.at("name") || s.at("int") || s.at("float")) s.advance();
      else s.unexpected("a value");
      return;
    }
    while (!s.panicking && !s.at(close) && !s.atEnd) {
      if (s.accept("[")) this.#bracketName();
      else if (!s.accept("name") && !s.accept("int")) return s.unexpected("a field's name");
      this.#skipValue(depth - 1);
      if (!s.accept(",")) s.accept(";");
    }
    s.expect(close);
  }
}

function fieldByTextName(type: MessageType, name: string): FieldType | undefined {
  return type.fields.find((field) => textName(field) === name) ??
    type.fields.find((field) => field.name === name && isGroupLike(field));
}

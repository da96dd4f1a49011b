import { warnOnce } from "../../_internal/warn_once.ts";
import { type Diagnostic, SourceText, type Span, TokenStream } from "../../parser/mod.ts";
import { formatDouble, formatFloat } from "./_numbers.ts";
import { escapeBytes } from "./_escape.ts";
import {
  type DescriptorProto,
  EDITIONS,
  type EnumDescriptorProto,
  type EnumValueDescriptorProto,
  FIELD_TYPES,
  type FieldDescriptorProto,
  type FileDescriptorProto,
  MAX_FIELD_NUMBER,
  type MethodDescriptorProto,
  type NumberRange,
  type OneofDescriptorProto,
  type ServiceDescriptorProto,
  type UninterpretedOption,
} from "./descriptor.ts";
import { acceptStrings, parseIntLiteral, protoLexer, type ProtoToken } from "./_proto_tokens.ts";
import { jsonNameOf } from "./_names.ts";

/** A parsed file, with names and options as written. */
export interface ParsedFile {
  readonly file: FileDescriptorProto;
  readonly source: SourceText;
  readonly diagnostics: readonly Diagnostic[];
  /** Where each element stands; for a field its type where it names one. */
  readonly spans: ReadonlyMap<object, Span>;
  /** The comment in front of an element, without its markers. */
  readonly comments: ReadonlyMap<object, string>;
}

/** An element that may have options. */
interface Optioned {
  options?: { uninterpretedOption?: UninterpretedOption[]; [name: string]: unknown };
}

interface Scope {
  fields: FieldDescriptorProto[];
  nested: DescriptorProto[];
}

const MAX_DEPTH = 32;
const MAX_INT32 = 2_147_483_647;
const TYPE_NUMBERS = new Map<string, number>(FIELD_TYPES.map((name, number) => [name, number]));
const MAP_KEYS = new Set([
  "int32",
  "int64",
  "uint32",
  "uint64",
  "sint32",
  "sint64",
  "fixed32",
  "fixed64",
  "sfixed32",
  "sfixed64",
  "bool",
  "string",
]);
/** A line with `//` that ends in CR alone. The look-behind runs only at such a CR. */
const SWALLOWING_COMMENT = /\r(?![\r\n]|$)(?<=\/\/[^\r\n]*\r+)/;
const GROUP = 10;
const MESSAGE = 11;
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Parses the text of a `.proto` file. Mistakes are in `diagnostics`; nothing is thrown. */
export function parseProtoSource(text: string, name: string): ParsedFile {
  if (SWALLOWING_COMMENT.test(text)) {
    warnOnce("GROUNDWORK_PROTO_LINE_ENDS")(
      `${name} has lines that end in CR alone. As in protoc, a // comment goes on to the next LF, ` +
        "so the lines after it are ignored.",
    );
  }
  return new ProtoParser(text, name).parse();
}

class ProtoParser {
  readonly #s: TokenStream<ProtoToken>;
  readonly #spans = new Map<object, Span>();
  readonly #comments = new Map<object, string>();
  readonly #file: FileDescriptorProto;
  #editions = false;
  #proto3 = false;

  constructor(text: string, name: string) {
    this.#s = new TokenStream<ProtoToken>(protoLexer(), new SourceText(text, name), {
      pairs: [["{", "}"], ["[", "]"], ["(", ")"]],
    });
    this.#file = {
      name,
      dependency: [],
      publicDependency: [],
      weakDependency: [],
      optionDependency: [],
      messageType: [],
      enumType: [],
      service: [],
      extension: [],
    };
  }

  parse(): ParsedFile {
    const s = this.#s;
    this.#syntax();
    while (!s.atEnd) {
      this.#topLevel();
      // A stray closing brace is passed over too.
      if (s.panicking) {
        s.synchronize([], [";", "}"]);
        s.accept("}");
      }
    }
    return {
      file: this.#file,
      source: s.source,
      diagnostics: s.diagnostics,
      spans: this.#spans,
      comments: this.#comments,
    };
  }

  #syntax(): void {
    const s = this.#s;
    const word = s.text();
    if (word !== "syntax" && word !== "edition") return;
    s.advance();
    s.expect("=");
    const span = s.span();
    const value = this.#string();
    s.expect(";");
    if (value === undefined) return;
    if (word === "edition") {
      const edition = Object.hasOwn(EDITIONS, value) ? EDITIONS[value]! : undefined;
      if (edition === undefined) {
        s.error(`edition "${value}" is not known`, {
          span,
          help: `write ${Object.keys(EDITIONS).map((name) => `"${name}"`).join(" or ")}`,
        });
        return;
      }
      this.#editions = true;
      this.#file.syntax = "editions";
      this.#file.edition = edition;
    } else if (value === "proto3") {
      this.#proto3 = true;
      this.#file.syntax = "proto3";
    } else if (value !== "proto2") {
      s.error(`syntax "${value}" is not known`, { span, help: 'write "proto2" or "proto3"' });
    }
  }

  #topLevel(): void {
    const s = this.#s;
    if (s.accept(";")) return;
    const start = s.index;
    const word = s.text();
    const file = this.#file;
    const scope = { fields: file.extension, nested: file.messageType };
    switch (word) {
      case "import":
        return this.#import();
      case "package": {
        s.advance();
        const span = s.span();
        const name = this.#dottedName();
        if (file.package !== undefined) s.error("a file has one package", { span });
        file.package = name;
        s.expect(";");
        return;
      }
      case "option":
        return this.#optionStatement(file);
      case "extend":
        return this.#extend(scope);
      case "service":
        return this.#service(start);
      default:
        if (!this.#typeDeclaration(file.messageType, file.enumType, 0)) {
          s.unexpected("a declaration such as message, enum, service or import");
        }
    }
  }

  /** `message` or `enum`, with `export` or `local` in front in edition 2024. */
  #typeDeclaration(
    messages: DescriptorProto[],
    enums: EnumDescriptorProto[],
    depth: number,
  ): boolean {
    const s = this.#s;
    const start = s.index;
    let word = s.text();
    let visibility: number | undefined;
    if (
      (word === "export" || word === "local") && (this.#file.edition ?? 0) >= EDITIONS["2024"]! &&
      ["message", "enum"].includes(s.text(start + 1))
    ) {
      visibility = word === "export" ? 2 : 1;
      s.advance();
      word = s.text();
    }
    if (word === "message") messages.push(this.#message(start, depth, visibility));
    else if (word === "enum") enums.push(this.#enum(start, visibility));
    else return false;
    return true;
  }

  #import(): void {
    const s = this.#s;
    const file = this.#file;
    s.advance();
    const modifier = s.at("name") ? s.text(s.advance()) : "";
    const span = s.span();
    const path = this.#string();
    if (path === undefined) return;
    if (modifier === "option") file.optionDependency.push(path);
    else {
      if (file.dependency.includes(path)) s.error(`"${path}" is imported already`, { span });
      if (modifier === "public") file.publicDependency.push(file.dependency.length);
      else if (modifier === "weak") file.weakDependency.push(file.dependency.length);
      else if (modifier !== "") s.error(`expected a path or public, found '${modifier}'`, { span });
      this.#spans.set(file.dependency, span);
      file.dependency.push(path);
    }
    s.expect(";");
  }

  #message(start: number, depth: number, visibility?: number): DescriptorProto {
    const s = this.#s;
    s.advance();
    const message = emptyMessage();
    this.#name(message, start);
    if (visibility !== undefined) message.visibility = visibility;
    this.#messageBody(message, depth);
    return message;
  }

  #messageBody(message: DescriptorProto, depth: number): void {
    const s = this.#s;
    if (depth >= MAX_DEPTH) {
      s.error(`messages nest deeper than ${MAX_DEPTH} levels`);
      return;
    }
    this.#block(() => this.#messageStatement(message, depth));
    this.#finishRanges(message);
    if (this.#proto3) addSyntheticOneofs(message);
  }

  #messageStatement(message: DescriptorProto, depth: number): void {
    const s = this.#s;
    const word = s.text();
    const next = s.text(s.index + 1);
    // A keyword is an ordinary name where a type stands: `message message = 1;` is a field.
    const keyword = next !== "=" && (next !== "." || word === "extend");
    const scope = { fields: message.field, nested: message.nestedType };
    if (keyword) {
      switch (word) {
        case "option":
          return this.#optionStatement(message);
        case "extend":
          return this.#extend({ fields: message.extension, nested: message.nestedType });
        case "extensions":
          return this.#extensionRanges(message);
        case "reserved":
          return this.#reserved(message, MAX_FIELD_NUMBER + 1, 1);
        case "oneof":
          return this.#oneof(message, depth);
        case "message":
        case "enum":
        case "export":
        case "local":
          if (this.#typeDeclaration(message.nestedType, message.enumType, depth + 1)) return;
      }
    }
    this.#field(scope, depth);
  }

  #oneof(message: DescriptorProto, depth: number): void {
    const start = this.#s.advance();
    const oneof: OneofDescriptorProto = {};
    this.#name(oneof, start);
    const index = message.oneofDecl.push(oneof) - 1;
    this.#block(() => {
      if (this.#s.text() === "option" && this.#s.text(this.#s.index + 1) !== "=") {
        return this.#optionStatement(oneof);
      }
      this.#field({ fields: message.field, nested: message.nestedType }, depth, { oneof: index });
    });
    if (!message.field.some((field) => field.oneofIndex === index) && !this.#s.panicking) {
      this.#s.report({
        severity: "error",
        code: "empty-oneof",
        message: `the oneof '${oneof.name}' has no fields`,
        span: this.#spans.get(oneof)!,
      });
    }
  }

  #extend(scope: Scope): void {
    const s = this.#s;
    s.advance();
    const span = s.span();
    const extendee = this.#typeName();
    this.#block(() => this.#field(scope, 0, { extendee, span }));
  }

  #field(
    scope: Scope,
    depth: number,
    within: { oneof?: number; extendee?: string; span?: Span } = {},
  ): void {
    const s = this.#s;
    const start = s.index;
    const field: FieldDescriptorProto = {};
    const inOneof = within.oneof !== undefined;
    const word = s.text();
    field.label = 1;
    const labelled = ["optional", "required", "repeated"].includes(word) &&
      s.text(start + 1) !== "=";
    if (labelled) {
      if (inOneof) return s.error("fields of a oneof have no label");
      s.advance();
      if (this.#editions && word !== "repeated") {
        s.error(`the label '${word}' is not there in editions`, {
          span: s.span(start),
          help: "use features.field_presence",
        });
      }
      if (word === "required" && this.#proto3) {
        s.error("fields of proto3 can't be required", { span: s.span(start) });
      }
      field.label = word === "required" ? 2 : word === "repeated" ? 3 : 1;
      if (word === "optional" && this.#proto3) field.proto3Optional = true;
    }
    if (s.text() === "map" && s.text(s.index + 1) === "<") {
      if (labelled || inOneof || within.extendee !== undefined) {
        return s.error("a map has no label and is neither an extension nor part of a oneof");
      }
      return this.#mapField(scope, field, start);
    }
    const typeSpan = s.span();
    const type = this.#typeName();
    const scalar = type === "message" || type === "enum" ? undefined : TYPE_NUMBERS.get(type);
    if (!labelled && !inOneof && !this.#proto3 && !this.#editions && !s.panicking) {
      s.error(`expected optional, required or repeated, found '${s.text(start)}'`, {
        span: s.span(start),
        help: 'fields without a label need syntax = "proto3" at the top of the file',
      });
    }
    if (scalar === undefined) field.typeName = type;
    else field.type = scalar;
    this.#name(field, start);
    this.#spans.set(field, typeSpan);
    // What follows a mistake is left to the recovery, which looks for the statement's end.
    if (s.panicking || !s.expect("=")) return;
    this.#fieldNumber(field);
    if (s.panicking) return;
    if (within.extendee !== undefined) field.extendee = within.extendee;
    if (within.oneof !== undefined) field.oneofIndex = within.oneof;
    if (scalar === GROUP) {
      const group = emptyMessage();
      group.name = field.name!;
      this.#spans.set(group, this.#spans.get(field)!);
      if (this.#proto3 || this.#editions) {
        s.error("groups are there in proto2 only", { span: typeSpan });
      }
      if (!/^[A-Z]/.test(group.name)) s.error("a group's name starts with a capital letter");
      field.name = group.name.toLowerCase();
      field.typeName = group.name;
      this.#fieldOptions(field);
      scope.nested.push(group);
      scope.fields.push(field);
      this.#jsonName(field);
      this.#messageBody(group, depth + 1);
      return;
    }
    this.#fieldOptions(field);
    this.#jsonName(field);
    scope.fields.push(field);
    s.expect(";");
  }

  #jsonName(field: FieldDescriptorProto): void {
    field.jsonName ??= jsonNameOf(field.name ?? "");
  }

  #mapField(scope: Scope, field: FieldDescriptorProto, start: number): void {
    const s = this.#s;
    s.advance();
    s.expect("<");
    const keySpan = s.span();
    const keyType = this.#typeName();
    if (!MAP_KEYS.has(keyType)) {
      s.error(`a map's key is an integer, a bool or a string, not '${keyType}'`, { span: keySpan });
    }
    s.expect(",");
    const valueSpan = s.span();
    const valueType = this.#typeName();
    s.expect(">");
    this.#name(field, start);
    s.expect("=");
    this.#fieldNumber(field);
    this.#fieldOptions(field);
    this.#jsonName(field);
    s.expect(";");
    if (s.panicking) return;
    const entry = emptyMessage();
    entry.name = `${capitalized(field.name!)}Entry`;
    entry.options = { mapEntry: true };
    const key: FieldDescriptorProto = {
      name: "key",
      number: 1,
      label: 1,
      type: TYPE_NUMBERS.get(keyType)!,
      jsonName: "key",
    };
    const value: FieldDescriptorProto = { name: "value", number: 2, label: 1, jsonName: "value" };
    const scalar = valueType === "message" || valueType === "enum"
      ? undefined
      : TYPE_NUMBERS.get(valueType);
    if (scalar === GROUP) s.error("a map's value can't be a group", { span: valueSpan });
    if (scalar === undefined) value.typeName = valueType;
    else value.type = scalar;
    entry.field.push(key, value);
    this.#spans.set(entry, this.#spans.get(field)!);
    this.#spans.set(key, keySpan);
    this.#spans.set(value, valueSpan);
    field.label = 3;
    field.type = MESSAGE;
    field.typeName = entry.name;
    scope.nested.push(entry);
    scope.fields.push(field);
  }

  #fieldNumber(field: FieldDescriptorProto): void {
    const s = this.#s;
    const span = s.span();
    const number = this.#integer();
    if (number === undefined) return;
    if (number < 1 || number > MAX_INT32) {
      s.error(`a field's number is between 1 and ${MAX_FIELD_NUMBER}, not ${number}`, { span });
    }
    field.number = number;
  }

  #fieldOptions(field: FieldDescriptorProto): void {
    const s = this.#s;
    if (!s.accept("[")) return;
    s.separated(",", "]", () => {
      const word = s.text();
      if (word === "default" && s.text(s.index + 1) === "=") {
        if (field.defaultValue !== undefined) s.error("the default is given already");
        s.advance();
        s.advance();
        const value = this.#defaultValue(field);
        if (value !== undefined) field.defaultValue = value;
      } else if (word === "json_name" && s.text(s.index + 1) === "=") {
        s.advance();
        s.advance();
        const span = s.span();
        const name = this.#string();
        if (name?.includes("\0")) s.error("a JSON name holds no NUL", { span });
        if (/^\[.*\]$/.test(name ?? "")) s.error("a JSON name is not in brackets", { span });
        if (name !== undefined) field.jsonName = name;
      } else this.#option(field);
    });
  }

  /** The default as a descriptor writes it. */
  #defaultValue(field: FieldDescriptorProto): string | undefined {
    const s = this.#s;
    const span = s.span();
    const type = FIELD_TYPES[field.type ?? 0];
    if (this.#proto3) s.error("fields of proto3 have no defaults of their own", { span });
    if (field.label === 3) s.error("repeated fields have no default", { span });
    switch (type) {
      case "string": {
        const bytes = acceptStrings(s);
        return bytes && decoder.decode(bytes);
      }
      case "bytes": {
        const bytes = acceptStrings(s);
        return bytes && escapeBytes(bytes);
      }
      case "bool": {
        const word = this.#word();
        if (word !== "true" && word !== "false") s.error("expected true or false", { span });
        return word;
      }
      case "group":
      case "message":
        s.error("messages have no default", { span });
        return undefined;
      case "":
        return this.#word();
      case "double":
      case "float": {
        const negative = s.accept("-");
        const value = this.#number();
        if (value === undefined) return undefined;
        const number = negative ? -Number(value) : Number(value);
        return type === "float" ? formatFloat(number) : formatDouble(number);
      }
      default: {
        const negative = s.accept("-");
        if (!s.at("int")) {
          s.unexpected("an integer");
          return undefined;
        }
        const value = parseIntLiteral(s.text(s.advance()));
        const bits = type!.endsWith("64") ? 64n : 32n;
        const max = type!.startsWith("u") || type!.startsWith("fixed")
          ? (1n << bits) - 1n
          : (1n << (bits - 1n)) - 1n;
        if (negative && /^(u|fixed)/.test(type!)) s.error("the field takes no sign", { span });
        if (value > (negative ? max + 1n : max)) s.error("the default is out of range", { span });
        return String(negative ? -value : value);
      }
    }
  }

  #optionStatement(target: object): void {
    this.#s.advance();
    this.#option(target);
    this.#s.expect(";");
  }

  #option(target: Optioned): void {
    const s = this.#s;
    const start = s.index;
    const option: UninterpretedOption = { name: [] };
    do {
      if (s.accept("(")) {
        option.name.push({ namePart: this.#typeName(), isExtension: true });
        s.expect(")");
      } else option.name.push({ namePart: this.#word() ?? "", isExtension: false });
    } while (s.accept("."));
    s.expect("=");
    this.#spans.set(option, s.span(start));
    if (s.at("{")) {
      const aggregate = this.#aggregate();
      if (aggregate !== undefined) option.aggregateValue = aggregate;
    } else if (s.at("string")) {
      const bytes = acceptStrings(s);
      if (bytes !== undefined) option.stringValue = bytes;
    } else {
      const negative = s.accept("-");
      if (s.at("name")) {
        const word = s.text(s.advance());
        if (!negative) option.identifierValue = word;
        else if (word === "inf") option.doubleValue = -Infinity;
        else if (word === "nan") option.doubleValue = NaN;
        else s.error(`expected a number, found '${word}'`);
      } else {
        const value = this.#number();
        if (value === undefined) return;
        if (typeof value === "number") option.doubleValue = negative ? -value : value;
        else if (value > 18_446_744_073_709_551_615n) {
          option.doubleValue = Number(negative ? -value : value);
        } else if (negative) option.negativeIntValue = -value;
        else option.positiveIntValue = value;
      }
    }
    if (s.panicking) return;
    target.options ??= {};
    (target.options.uninterpretedOption ??= []).push(option);
  }

  /** The text between braces that belong together. */
  #aggregate(): string | undefined {
    const s = this.#s;
    const from = s.span().end;
    let depth = 0;
    do {
      if (s.atEnd) {
        s.unexpected("'}'");
        return undefined;
      }
      if (s.at("{")) depth++;
      else if (s.at("}")) depth--;
      s.advance();
    } while (depth > 0);
    return s.source.text.slice(from, s.previousEnd - 1);
  }

  #extensionRanges(message: DescriptorProto): void {
    const s = this.#s;
    s.advance();
    const ranges: NumberRange[] = [];
    do {
      const range = this.#range(1);
      if (range === undefined) return;
      ranges.push(range);
    } while (s.accept(","));
    const holder: Optioned = {};
    if (s.accept("[")) s.separated(",", "]", () => this.#option(holder));
    for (const range of ranges) {
      // Each range gets options of its own, as in protoc.
      if (holder.options !== undefined) range.options = { ...holder.options };
      message.extensionRange.push(range);
    }
    s.expect(";");
  }

  #reserved(
    target: { reservedRange: NumberRange[]; reservedName: string[] },
    max: number,
    past: 0 | 1,
  ): void {
    const s = this.#s;
    s.advance();
    do {
      if (s.at("string") || s.at("name")) {
        const span = s.span();
        const quoted = s.at("string");
        if (quoted === this.#editions) {
          s.error(
            this.#editions
              ? "reserved names are not quoted in editions"
              : "reserved names are quoted",
            { span },
          );
          return;
        }
        const name = quoted ? this.#string() : this.#word();
        if (name === undefined) return;
        if (target.reservedName.includes(name)) s.error(`'${name}' is reserved already`, { span });
        target.reservedName.push(name);
        continue;
      }
      const range = this.#range(past);
      if (range === undefined) return;
      if (range.end === -1) range.end = max;
      target.reservedRange.push(range);
    } while (s.accept(","));
    s.expect(";");
  }

  /** `4`, `4 to 6` or `4 to max`, which ends at -1 until the message's options are known. */
  #range(past: 0 | 1): NumberRange | undefined {
    const s = this.#s;
    const span = s.span();
    const start = this.#integer();
    if (start === undefined) return undefined;
    let end: number | undefined = start;
    if (s.text() === "to") {
      s.advance();
      if (s.text() === "max") {
        s.advance();
        return this.#spanned({ start, end: -1 }, span);
      }
      end = this.#integer();
      if (end === undefined) return undefined;
    }
    if (end < start) s.error("a range ends before it starts", { span });
    return this.#spanned({ start, end: end + past }, span);
  }

  #spanned<T extends object>(element: T, span: Span): T {
    this.#spans.set(element, span);
    return element;
  }

  #finishRanges(message: DescriptorProto): void {
    const options = (message.options as Optioned["options"])?.uninterpretedOption ?? [];
    const isSet = options.some((option) =>
      option.name[0]!.namePart === "message_set_wire_format" && option.identifierValue === "true"
    );
    for (const range of message.extensionRange) {
      if (range.end === -1) range.end = isSet ? MAX_INT32 : MAX_FIELD_NUMBER + 1;
    }
  }

  #enum(start: number, visibility?: number): EnumDescriptorProto {
    const s = this.#s;
    s.advance();
    const type: EnumDescriptorProto = { value: [], reservedRange: [], reservedName: [] };
    this.#name(type, start);
    if (visibility !== undefined) type.visibility = visibility;
    this.#block(() => {
      const word = s.text();
      const named = s.text(s.index + 1) !== "=";
      if (word === "option" && named) return this.#optionStatement(type);
      if (word === "reserved" && named) return this.#reserved(type, MAX_INT32, 0);
      const value: EnumValueDescriptorProto = {};
      this.#name(value, s.index);
      s.expect("=");
      const number = this.#integer();
      if (number !== undefined) value.number = number;
      if (s.accept("[")) s.separated(",", "]", () => this.#option(value));
      s.expect(";");
      if (!s.panicking) type.value.push(value);
    });
    if (type.value.length === 0 && !s.panicking) {
      s.report({
        severity: "error",
        code: "empty-enum",
        message: `the enum '${type.name}' has no values`,
        span: this.#spans.get(type)!,
      });
    }
    return type;
  }

  #service(start: number): void {
    const s = this.#s;
    s.advance();
    const service: ServiceDescriptorProto = { method: [] };
    this.#name(service, start);
    this.#file.service.push(service);
    this.#block(() => {
      if (s.text() === "option") return this.#optionStatement(service);
      if (s.text() !== "rpc") return s.unexpected("rpc or option");
      const method: MethodDescriptorProto = {};
      const at = s.advance();
      this.#name(method, at);
      const input = this.#methodType(method, "clientStreaming");
      if (s.text() === "returns") s.advance();
      else s.unexpected("returns");
      const output = this.#methodType(method, "serverStreaming");
      method.inputType = input;
      method.outputType = output;
      if (s.at("{")) {
        method.options = {};
        this.#block(() => {
          if (s.text() === "option") this.#optionStatement(method);
          else s.unexpected("option");
        });
      } else s.expect(";");
      if (!s.panicking) service.method.push(method);
    });
  }

  #methodType(
    method: MethodDescriptorProto,
    streaming: "clientStreaming" | "serverStreaming",
  ): string {
    const s = this.#s;
    s.expect("(");
    if (s.text() === "stream" && s.text(s.index + 1) !== ")") {
      s.advance();
      method[streaming] = true;
    }
    const name = this.#typeName();
    s.expect(")");
    return name;
  }

  /** `{ statement … }`; goes on behind a mistake, and passes over `;`. */
  #block(statement: () => void): void {
    const s = this.#s;
    if (!s.expect("{")) return;
    while (!s.at("}") && !s.atEnd) {
      if (s.accept(";")) continue;
      statement();
      if (s.panicking) s.synchronize([], [";", "}"]);
    }
    s.expect("}");
  }

  /** Reads the name of an element and notes where it stands and the comment in front of it. */
  #name(element: { name?: string }, start: number): void {
    const span = this.#s.span();
    const name = this.#word();
    if (name === undefined) return;
    element.name = name;
    this.#spans.set(element, span);
    const comment = commentBefore(this.#s, start);
    if (comment !== "") this.#comments.set(element, comment);
  }

  #word(): string | undefined {
    const s = this.#s;
    if (s.at("name")) return s.text(s.advance());
    s.unexpected("a name");
    return undefined;
  }

  #dottedName(): string {
    let name = this.#word() ?? "";
    while (this.#s.accept(".")) name += `.${this.#word() ?? ""}`;
    return name;
  }

  /** A name that may start with a dot. */
  #typeName(): string {
    return this.#s.accept(".") ? `.${this.#dottedName()}` : this.#dottedName();
  }

  #string(): string | undefined {
    const bytes = acceptStrings(this.#s);
    return bytes && decoder.decode(bytes);
  }

  #integer(): number | undefined {
    const s = this.#s;
    const negative = s.accept("-");
    if (!s.at("int")) {
      s.unexpected("an integer");
      return undefined;
    }
    const span = s.span();
    const value = Number(parseIntLiteral(s.text(s.advance())));
    if (value > MAX_INT32 + (negative ? 1 : 0)) {
      s.error("the integer does not fit in 32 bits", { span });
    }
    return negative ? -value : value;
  }

  /** A number without its sign: `inf` and `nan` too. */
  #number(): number | bigint | undefined {
    const s = this.#s;
    if (s.at("int")) return parseIntLiteral(s.text(s.advance()));
    if (s.at("float")) return Number(s.text(s.advance()));
    const word = s.text().toLowerCase();
    if (word === "inf" || word === "infinity" || word === "nan") {
      s.advance();
      return word === "nan" ? NaN : Infinity;
    }
    s.unexpected("a number");
    return undefined;
  }
}

function emptyMessage(): DescriptorProto {
  return {
    field: [],
    extension: [],
    nestedType: [],
    enumType: [],
    extensionRange: [],
    oneofDecl: [],
    reservedRange: [],
    reservedName: [],
  };
}

/** `foo_bar` becomes `FooBar`; other characters stay as they are. */
function capitalized(name: string): string {
  return name.replace(/(^|_)([a-z]?)/g, (_, _line, letter: string) => letter.toUpperCase());
}

/** Each `optional` field of proto3 is the only member of a oneof that comes behind all real ones. */
function addSyntheticOneofs(message: DescriptorProto): void {
  const names = new Set([
    ...message.field.map((field) => field.name),
    ...message.oneofDecl.map((oneof) => oneof.name),
  ]);
  for (const field of message.field) {
    if (field.proto3Optional !== true) continue;
    let name = field.name!.startsWith("_") ? field.name! : `_${field.name}`;
    while (names.has(name)) name = `X${name}`;
    names.add(name);
    field.oneofIndex = message.oneofDecl.push({ name }) - 1;
  }
}

/** The comments between the last token and the one at `index` that touch it, without markers. */
function commentBefore(stream: TokenStream<ProtoToken>, index: number): string {
  const from = index === 0 ? 0 : stream.endOf(index - 1);
  let gap = stream.source.text.slice(from, stream.startOf(index));
  // What follows the last token on its own line belongs to that.
  if (index > 0) gap = gap.slice(Math.max(0, gap.indexOf("\n")));
  const last = gap.split(/\n[ \t\r]*\n/).at(-1)!;
  if (last.trim() === "") return "";
  return last.replace(/\/\*+|\*+\/|^[ \t]*\/\/[ \t]?|^[ \t]*\* ?/gm, "").split("\n")
    .map((line) => line.trimEnd()).join("\n").trim();
}

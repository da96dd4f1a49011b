import { either } from "../../_internal/options.ts";
import { stringify } from "../../parser/mod.ts";
import { checkCodecOptions, type EncodeOptions } from "../internal.ts";
import { compileDecoder, compileEncoder } from "./_codec.ts";
import { childFeatures, type Features, fileFeatures } from "./_features.ts";
import { fromJson, parseJsonText, toJson } from "./_json.ts";
import type { JsonReadOptions, JsonValue, JsonWriteOptions } from "./_json_types.ts";
import { hasConversion, messageOf } from "./_message_values.ts";
import { join, jsonNameOf, methodNameOf } from "./_names.ts";
import type { ProtobufReader } from "../../_internal/bytes/protobuf_reader.ts";
import { attachUnknown, createReader } from "./_reader.ts";
import { checkRequired, hasRequired } from "./_required.ts";
import { fromText, type TextReadOptions, type TextWriteOptions, toText } from "./_text.ts";
import type { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { written } from "./_written.ts";
import { defaultOf } from "./_default.ts";
import {
  type DescriptorProto,
  type EnumDescriptorProto,
  FIELD_TYPES,
  type FieldDescriptorProto,
  type FileDescriptorProto,
  type MethodDescriptorProto,
  type OneofDescriptorProto,
  type ServiceDescriptorProto,
} from "./descriptor.ts";
import { ProtobufError } from "./error.ts";
import type { MessageInit } from "./message_init.ts";
import type { ProtoRegistry } from "./registry.ts";

export type {
  Features,
  JsonReadOptions,
  JsonValue,
  JsonWriteOptions,
  TextReadOptions,
  TextWriteOptions,
};

/**
 * A message as a plain object. Its properties are the fields' names in camel case. Which types they have is in the `.proto` file
 * alone, so they are `any` unless types were generated.
 */
// deno-lint-ignore no-explicit-any -- as said above
export type ProtoMessage = Record<string, any>;

/** The type of a field's value. */
export type FieldKind = Exclude<typeof FIELD_TYPES[number], "">;

/** Options of {@linkcode MessageType.decode}. */
export interface DecodeOptions {
  /**
   * How deep messages may nest.
   *
   * @default {100}
   */
  maxDepth?: number;
  /**
   * Whether fields that the type does not have are kept, so that encoding writes them again.
   *
   * @default {true}
   */
  unknownFields?: boolean;
}

/** How deep messages may nest unless told otherwise: what all implementations of Protocol Buffers take. */
export const DEFAULT_MAX_DEPTH = 100;

const NOTHING = new Uint8Array();
const DECODE_RULES = { maxDepth: "nonNegative", unknownFields: "boolean" } as const;
const JSON_WRITE_RULES = {
  defaults: "boolean",
  enumsAsNumbers: "boolean",
  protoNames: "boolean",
  registry: "object",
} as const;
const JSON_TEXT_RULES = { ...JSON_WRITE_RULES, indent: either("nonNegative", "string") };
const JSON_READ_RULES = { ignoreUnknown: "boolean", registry: "object" } as const;
const TEXT_WRITE_RULES = { unknownFields: "boolean", registry: "object" } as const;
const TEXT_READ_RULES = { registry: "object" } as const;

/** A `.proto` file that is part of a registry. */
export class ProtoFile {
  /** The path that it is imported by. */
  readonly name: string;
  /** The package; empty where there is none. */
  readonly package: string;
  /** The descriptor. */
  readonly proto: FileDescriptorProto;
  /** Where it belongs. */
  readonly registry: ProtoRegistry;
  /** Messages at the top level. */
  readonly messages: readonly MessageType[];
  /** Enums at the top level. */
  readonly enums: readonly EnumType[];
  /** Services. */
  readonly services: readonly ServiceType[];
  /** Extensions at the top level. */
  readonly extensions: readonly FieldType[];
  #features: Features | undefined;

  /** Made by {@linkcode ProtoRegistry.addFile}. */
  constructor(registry: ProtoRegistry, proto: FileDescriptorProto) {
    this.registry = registry;
    this.proto = proto;
    this.name = proto.name ?? "";
    this.package = proto.package ?? "";
    const scope = this.package;
    this.messages = proto.messageType.map((message) => new MessageType(this, message, scope));
    this.enums = proto.enumType.map((type) => new EnumType(this, type, scope));
    this.services = proto.service.map((service) => new ServiceType(this, service, scope));
    this.extensions = proto.extension.map((field) => new FieldType(this, field, undefined, scope));
  }

  /** The features that its elements start from. */
  get features(): Features {
    return this.#features ??= fileFeatures(this.proto);
  }
}

/** A message type: what encodes and decodes its messages. */
export class MessageType<T extends object = ProtoMessage> {
  /** Tells types apart. */
  readonly kind = "message";
  /** The simple name. */
  readonly name: string;
  /** The name with package and outer messages, without a dot in front. */
  readonly fullName: string;
  /** The file that defines it. */
  readonly file: ProtoFile;
  /** The message that it is defined in. */
  readonly parent: MessageType | undefined;
  /** The descriptor. */
  readonly proto: DescriptorProto;
  /** Messages inside, those for maps and groups included. */
  readonly messages: readonly MessageType[];
  /** Enums inside. */
  readonly enums: readonly EnumType[];
  /** Extensions that are declared inside. */
  readonly extensions: readonly FieldType[];
  #fields: readonly FieldType[] | undefined;
  #byName: Map<string, FieldType> | undefined;
  #byJsonName: Map<string, FieldType> | undefined;
  #byNumber: Map<number, FieldType> | undefined;
  #oneofs: readonly OneofType[] | undefined;
  #demanding: boolean | undefined;
  #converts: boolean | undefined;
  #encode: ((writer: ProtobufWriter, message: ProtoMessage) => void) | undefined;
  #decode:
    | ((reader: ProtobufReader, group: number, into?: ProtoMessage) => ProtoMessage)
    | undefined;

  /** Made by {@linkcode ProtoRegistry.addFile}. */
  constructor(file: ProtoFile, proto: DescriptorProto, scope: string, parent?: MessageType) {
    this.file = file;
    this.proto = proto;
    this.parent = parent;
    this.name = proto.name ?? "";
    this.fullName = join(scope, this.name);
    const self = this as unknown as MessageType;
    this.messages = proto.nestedType.map((inner) =>
      new MessageType(file, inner, this.fullName, self)
    );
    this.enums = proto.enumType.map((inner) => new EnumType(file, inner, this.fullName, self));
    this.extensions = proto.extension.map((field) =>
      new FieldType(file, field, undefined, this.fullName, self)
    );
  }

  /** Fields in the order of the file. */
  get fields(): readonly FieldType[] {
    if (this.#fields === undefined) {
      const keepCase = this.file.registry.keepCase;
      const taken = new Set<string>();
      this.#fields = this.proto.field.map((field) => {
        const type = new FieldType(this.file, field, this as unknown as MessageType, this.fullName);
        const local = keepCase ? type.name : jsonNameOf(type.name);
        // `foo_bar` and `fooBar` are two fields: the second keeps the name that it has in the file.
        type.localName = taken.has(local) ? type.name : local;
        // Assigning this one would change what kind of object a message is.
        if (type.localName === "__proto__") type.localName = "__proto__$";
        taken.add(type.localName);
        return type;
      });
    }
    return this.#fields;
  }

  /** Oneofs, those of `optional` fields of proto3 left out. */
  get oneofs(): readonly OneofType[] {
    return this.#oneofs ??= this.proto.oneofDecl.map((oneof, index) =>
      new OneofType(oneof, this.fields.filter((field) => field.proto.oneofIndex === index))
    ).filter((oneof) => oneof.fields[0]?.proto.proto3Optional !== true);
  }

  /** Whether it is the type that a `map<…>` field makes. */
  get isMapEntry(): boolean {
    return this.proto.options?.mapEntry === true;
  }

  /** The features that its elements start from. */
  get features(): Features {
    return childFeatures((this.parent ?? this.file).features, this.proto.options);
  }

  /** The field with this number, extensions included. */
  fieldByNumber(number: number): FieldType | undefined {
    this.#byNumber ??= new Map(this.fields.map((field) => [field.number, field]));
    return this.#byNumber.get(number) ?? this.file.registry.extensionOf(this.fullName, number);
  }

  /** The field with this name as in the file, in camel case or in JSON. */
  field(name: string): FieldType | undefined {
    if (this.#byName === undefined) {
      this.#byName = new Map();
      for (const field of this.fields) this.#byName.set(field.localName, field);
      for (const field of this.fields) this.#byName.set(field.jsonName, field);
      for (const field of this.fields) this.#byName.set(field.name, field);
    }
    return this.#byName.get(name);
  }

  /** A message with all defaults: 0, `""`, `false`, `[]` and `{}`; fields that can be absent are. */
  create(): T {
    return this.decoder()(createReader(NOTHING, DEFAULT_MAX_DEPTH), 0) as T;
  }

  /**
   * Encodes a message. Properties that are absent, `undefined` or `null` are not written; neither are properties that the type does
   * not have. 64-bit integers are taken as `bigint`, safe `number` or decimal text, enums by number or name, maps as objects or `Map`,
   * a `Timestamp` as a `Date`, and a `Struct` or `Value` as JSON. A field may be named in camel case or as in the file.
   *
   * @throws {ProtobufError} With the code `invalid_value` if a value does not fit its field, `missing_required` or `too_deep`.
   */
  encode(message: MessageInit<T>, options?: EncodeOptions): Uint8Array<ArrayBuffer> {
    return written(this.encoder(), this.#fieldsOf(message), DEFAULT_MAX_DEPTH, options);
  }

  #fieldsOf(value: unknown): ProtoMessage {
    const type = this as unknown as MessageType;
    this.#converts ??= hasConversion(type);
    if (!this.#converts && value?.constructor === Object) return value as ProtoMessage;
    const message = messageOf(value, type);
    if (message !== undefined) return message;
    const found = typeof value !== "object" ? typeof value : value?.constructor?.name ?? "null";
    throw new ProtobufError(
      "invalid_value",
      `Cannot encode ${this.fullName}: it needs an object with its fields, not ${found}`,
    );
  }

  /**
   * Decodes a message. `bytes` fields are views of the input: copy what outlives a buffer that is used again.
   *
   * @throws {ProtobufError} If the bytes are malformed; its `code` and `offset` say why and where.
   */
  decode(bytes: Uint8Array, options?: DecodeOptions): T {
    if (!(bytes instanceof Uint8Array)) {
      throw new ProtobufError(
        "invalid_value",
        `Cannot decode ${this.fullName}: it needs a Uint8Array`,
      );
    }
    options = checkCodecOptions("decode()", options, DECODE_RULES);
    const reader = createReader(bytes, options?.maxDepth ?? DEFAULT_MAX_DEPTH);
    if (options?.unknownFields === false) reader.keepUnknown = false;
    const message = this.decoder()(reader, 0);
    attachUnknown(reader);
    this.#demanding ??= hasRequired(this as unknown as MessageType);
    if (this.#demanding) checkRequired(this as unknown as MessageType, message);
    return message as T;
  }

  /**
   * Turns a message into its canonical JSON value.
   *
   * @throws {ProtobufError} If a value has no JSON form, such as a `Timestamp` out of range or an `Any` of an unknown type.
   */
  toJson(message: MessageInit<T>, options: JsonWriteOptions = {}): JsonValue {
    options = checkCodecOptions("toJson()", options, JSON_WRITE_RULES) ?? {};
    return toJson(this as unknown as MessageType, this.#fieldsOf(message), options);
  }

  /** The canonical JSON text of a message; see {@linkcode MessageType.toJson}. */
  toJsonString(
    message: MessageInit<T>,
    options: JsonWriteOptions & { indent?: number } = {},
  ): string {
    const { indent, ...rest } = checkCodecOptions("toJsonString()", options, JSON_TEXT_RULES) ?? {};
    return stringify(this.toJson(message, rest), indent ? { indent } : {});
  }

  /**
   * Makes a message from a JSON text. 64-bit integers that are written as numbers stay exact, and a member that is there twice is an
   * error.
   *
   * @throws {ProtobufError} If the text is not JSON or does not fit the type.
   */
  fromJsonString(text: string, options: JsonReadOptions = {}): T {
    return this.fromJson(parseJsonText(this as unknown as MessageType, text), options);
  }

  /**
   * Makes a message from its JSON value, as `JSON.parse()` gives it.
   *
   * @throws {ProtobufError} If the JSON does not fit the type.
   */
  fromJson(json: JsonValue, options: JsonReadOptions = {}): T {
    options = checkCodecOptions("fromJson()", options, JSON_READ_RULES) ?? {};
    return fromJson(this as unknown as MessageType, json, options) as T;
  }

  /** Writes a message in text format. */
  toText(message: MessageInit<T>, options: TextWriteOptions = {}): string {
    options = checkCodecOptions("toText()", options, TEXT_WRITE_RULES) ?? {};
    return toText(this as unknown as MessageType, this.#fieldsOf(message), options);
  }

  /**
   * Reads a message in text format.
   *
   * @throws {ProtobufError} If the text does not fit the type.
   */
  fromText(text: string, options: TextReadOptions = {}): T {
    options = checkCodecOptions("fromText()", options, TEXT_READ_RULES) ?? {};
    return fromText(this as unknown as MessageType, text, options) as T;
  }

  /** The field with this name in JSON, or in the file. */
  fieldByJsonName(name: string): FieldType | undefined {
    if (this.#byJsonName === undefined) {
      this.#byJsonName = new Map(this.fields.map((field) => [field.name, field]));
      for (const field of this.fields) this.#byJsonName.set(field.jsonName, field);
    }
    return this.#byJsonName.get(name);
  }

  /** The name of the field of a oneof that is set. */
  whichOneof(message: T, oneof: string): string | undefined {
    const fields = this.oneofs.find((type) => type.name === oneof || type.localName === oneof)
      ?.fields;
    if (fields === undefined) {
      throw new ProtobufError("not_found", `${this.fullName} has no oneof '${oneof}'`);
    }
    return fields.find((field) => (message as ProtoMessage)[field.localName] != null)?.localName;
  }

  /** @internal The compiled encoder. */
  encoder(): (writer: ProtobufWriter, message: ProtoMessage) => void {
    return this.#encode ??= compileEncoder(this as unknown as MessageType);
  }

  /** @internal The compiled decoder. */
  decoder(): (reader: ProtobufReader, group: number, into?: ProtoMessage) => ProtoMessage {
    return this.#decode ??= compileDecoder(this as unknown as MessageType);
  }
}

/** A field of a message, or an extension. */
export class FieldType {
  /** Tells types apart. */
  readonly kind = "field";
  /** The name in the file. */
  readonly name: string;
  /** The name with package and message. */
  readonly fullName: string;
  /** The property of message objects; `[full.name]` for an extension. */
  localName: string;
  /** The name in JSON; `[full.name]` for an extension. */
  readonly jsonName: string;
  /** The number. */
  readonly number: number;
  /** The descriptor. */
  readonly proto: FieldDescriptorProto;
  /** The file that defines it. */
  readonly file: ProtoFile;
  /** The message that it is in; for an extension the one that it is declared in. */
  readonly parent: MessageType | undefined;
  /** Whether it is a list or a map. */
  readonly repeated: boolean;
  #features: Features | undefined;
  #message: MessageType | undefined;
  #enum: EnumType | undefined;
  #default: { value: unknown } | undefined;

  /** Made by {@linkcode ProtoRegistry.addFile}. */
  constructor(
    file: ProtoFile,
    proto: FieldDescriptorProto,
    message: MessageType | undefined,
    scope: string,
    parent?: MessageType,
  ) {
    this.file = file;
    this.proto = proto;
    this.parent = message ?? parent;
    this.name = proto.name ?? "";
    this.fullName = join(scope, this.name);
    this.number = proto.number ?? 0;
    this.repeated = proto.label === 3;
    const extension = proto.extendee !== undefined;
    this.localName = extension ? `[${this.fullName}]` : this.name;
    this.jsonName = extension ? this.localName : proto.jsonName ?? jsonNameOf(this.name);
  }

  /** Whether it is an extension. */
  get isExtension(): boolean {
    return this.proto.extendee !== undefined;
  }

  /** The type of its value, or of a value in its list. A delimited message is a `group`. */
  get type(): FieldKind {
    const type = FIELD_TYPES[this.proto.type ?? 0] || "bytes";
    return type === "message" && this.features.messageEncoding === 2 && !this.#inMap()
      ? "group"
      : type;
  }

  /** The message type of its value. */
  get message(): MessageType | undefined {
    if (this.proto.type !== 10 && this.proto.type !== 11) return undefined;
    return this.#message ??= this.file.registry.message(this.proto.typeName ?? "");
  }

  /** The enum of its value. */
  get enum(): EnumType | undefined {
    if (this.proto.type !== 14) return undefined;
    return this.#enum ??= this.file.registry.enum(this.proto.typeName ?? "");
  }

  /** Key and value of a map. */
  get map(): { key: FieldType; value: FieldType } | undefined {
    if (!this.repeated || this.proto.type !== 11) return undefined;
    const entry = this.message!;
    return entry.isMapEntry ? { key: entry.fields[0]!, value: entry.fields[1]! } : undefined;
  }

  /** Whether it can be absent, `implicit` (absent is the default), or has to be there. */
  get presence(): "explicit" | "implicit" | "required" {
    if (this.proto.label === 2) return "required";
    if (this.repeated) return "implicit";
    if (this.proto.oneofIndex !== undefined || this.isExtension) return "explicit";
    const { fieldPresence } = this.features;
    if (fieldPresence === 3) return "required";
    return fieldPresence === 1 || this.proto.type === 10 || this.proto.type === 11
      ? "explicit"
      : "implicit";
  }

  /** Whether a list is written as one run of values. */
  get packed(): boolean {
    const type = this.proto.type ?? 0;
    if (!this.repeated || (type >= 9 && type <= 12)) return false;
    return (this.proto.options?.packed as boolean | undefined) ??
      this.features.repeatedFieldEncoding === 1;
  }

  /** Whether strings that are not UTF-8 are refused. */
  get verifiesUtf8(): boolean {
    return this.features.utf8Validation === 2;
  }

  /** The value that an absent field stands for. */
  get defaultValue(): unknown {
    return (this.#default ??= { value: defaultOf(this) }).value;
  }

  /** The features in force. */
  get features(): Features {
    return this.#features ??= childFeatures(
      (this.parent ?? this.file).features,
      this.proto.options,
    );
  }

  #inMap(): boolean {
    return this.parent?.isMapEntry === true || this.map !== undefined;
  }
}

/** A oneof: at most one of its fields is set. */
export class OneofType {
  /** The name in the file. */
  readonly name: string;
  /** The name in camel case. */
  readonly localName: string;
  /** The descriptor. */
  readonly proto: OneofDescriptorProto;
  /** The fields. */
  readonly fields: readonly FieldType[];

  /** Made by {@linkcode MessageType}. */
  constructor(proto: OneofDescriptorProto, fields: readonly FieldType[]) {
    this.name = proto.name ?? "";
    this.localName = jsonNameOf(this.name);
    this.proto = proto;
    this.fields = fields;
  }
}

/** An enum. Values are numbers; of two names with one number the first is written. */
export class EnumType<Values extends object = Record<string, number>> {
  /** Tells types apart. */
  readonly kind = "enum";
  /** The simple name. */
  readonly name: string;
  /** The name with package and outer messages. */
  readonly fullName: string;
  /** The file that defines it. */
  readonly file: ProtoFile;
  /** The message that it is defined in. */
  readonly parent: MessageType | undefined;
  /** The descriptor. */
  readonly proto: EnumDescriptorProto;
  /** Numbers by name. */
  readonly values: Readonly<Values>;
  readonly #names = new Map<number, string>();

  /** Made by {@linkcode ProtoRegistry.addFile}. */
  constructor(file: ProtoFile, proto: EnumDescriptorProto, scope: string, parent?: MessageType) {
    this.file = file;
    this.proto = proto;
    this.parent = parent;
    this.name = proto.name ?? "";
    this.fullName = join(scope, this.name);
    const values: Record<string, number> = Object.create(null);
    for (const value of proto.value) {
      const number = value.number ?? 0;
      values[value.name ?? ""] = number;
      if (!this.#names.has(number)) this.#names.set(number, value.name ?? "");
    }
    this.values = Object.freeze(values) as Readonly<Values>;
  }

  /** Whether a number without a name counts as an unknown field. */
  get closed(): boolean {
    return childFeatures((this.parent ?? this.file).features, this.proto.options).enumType === 2;
  }

  /** The name of a number. */
  nameOf(number: number): string | undefined {
    return this.#names.get(number);
  }
}

/** The types of a method's messages, as generated files tell them. */
export interface MethodShape {
  /** A request. */
  request: object;
  /** A response. */
  response: object;
  /** Whether requests are a stream. */
  clientStreaming: boolean;
  /** Whether responses are a stream. */
  serverStreaming: boolean;
}

/** A service. `Methods` has the types of its methods by their names in camel case, where types were generated. */
export class ServiceType<
  Methods extends { [Name in keyof Methods]: MethodShape } = Record<string, MethodShape>,
> {
  /** The types of the methods; there is no such property at run time. */
  declare readonly shapes: Methods;
  /** Tells types apart. */
  readonly kind = "service";
  /** The simple name. */
  readonly name: string;
  /** The name with its package. */
  readonly fullName: string;
  /** The file that defines it. */
  readonly file: ProtoFile;
  /** The descriptor. */
  readonly proto: ServiceDescriptorProto;
  /** The methods, in the order of the file. */
  readonly methods: readonly MethodType[];

  /** Made by {@linkcode ProtoRegistry.addFile}. */
  constructor(file: ProtoFile, proto: ServiceDescriptorProto, scope: string) {
    this.file = file;
    this.proto = proto;
    this.name = proto.name ?? "";
    this.fullName = join(scope, this.name);
    this.methods = proto.method.map((method) =>
      new MethodType(this as unknown as ServiceType, method)
    );
  }

  /** The method with this name, `SayHello` or `sayHello`. */
  method(name: string): MethodType | undefined {
    return this.methods.find((method) => method.name === name) ??
      this.methods.find((method) => method.localName === name);
  }
}

/** A method of a service. */
export class MethodType {
  /** Tells types apart. */
  readonly kind = "method";
  /** The name in the file: `SayHello`. */
  readonly name: string;
  /** The name as a property: `sayHello`. */
  readonly localName: string;
  /** The path that gRPC calls: `/chat.ChatService/SayHello`. */
  readonly path: string;
  /** The service. */
  readonly service: ServiceType;
  /** The descriptor. */
  readonly proto: MethodDescriptorProto;
  /** Whether requests are a stream. */
  readonly clientStreaming: boolean;
  /** Whether responses are a stream. */
  readonly serverStreaming: boolean;

  /** Made by {@linkcode ServiceType}. */
  constructor(service: ServiceType, proto: MethodDescriptorProto) {
    this.service = service;
    this.proto = proto;
    this.name = proto.name ?? "";
    this.localName = methodNameOf(this.name);
    this.path = `/${service.fullName}/${this.name}`;
    this.clientStreaming = proto.clientStreaming === true;
    this.serverStreaming = proto.serverStreaming === true;
  }

  /** The type of a request. */
  get input(): MessageType {
    return this.service.file.registry.message(this.proto.inputType ?? "");
  }

  /** The type of a response. */
  get output(): MessageType {
    return this.service.file.registry.message(this.proto.outputType ?? "");
  }

  /** Whether calling it again does no harm: `idempotent` or `no_side_effects` where the file says so. */
  get idempotency(): "unknown" | "no_side_effects" | "idempotent" {
    const level = this.proto.options?.idempotencyLevel;
    return level === 1 ? "no_side_effects" : level === 2 ? "idempotent" : "unknown";
  }
}

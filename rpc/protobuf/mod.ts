/**
 * Protocol Buffers at run time: `.proto` files in, messages that encode and decode out, without a compiler or generated code.
 *
 * Left out: `protoc` plugins, and generated code other than TypeScript types.
 *
 * @example
 * ```ts
 * import { parseProto } from "@groundwork/std/rpc/protobuf";
 * import { assertEquals } from "@std/assert";
 *
 * const { Id } = await parseProto(`syntax = "proto3"; message Id { int64 value = 1; }`);
 * assertEquals(Id.decode(Id.encode({ value: 7n })), { value: 7n });
 * ```
 *
 * @module
 */
export { customOptions } from "./custom_options.ts";
export {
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
  type Options,
  type ServiceDescriptorProto,
  type UninterpretedOption,
} from "./descriptor.ts";
export { ProtobufError, type ProtobufErrorCode, ProtoSyntaxError } from "./error.ts";
export { generatedFileName, type GenerateOptions, generateTypes } from "./generate.ts";
export {
  createRegistry,
  exportsOf,
  loadProto,
  type LoadProtoOptions,
  parseProto,
  type ProtoExports,
  wellKnownTypes,
} from "./load.ts";
export type { EnumNumber, MessageInit } from "./message_init.ts";
export { printDefinition } from "./print.ts";
export { ProtoRegistry, type ProtoRegistryOptions, type ProtoSymbol } from "./registry.ts";
export {
  type DecodeOptions,
  DEFAULT_MAX_DEPTH,
  EnumType,
  type Features,
  type FieldKind,
  FieldType,
  type JsonReadOptions,
  type JsonValue,
  type JsonWriteOptions,
  MessageType,
  type MethodShape,
  MethodType,
  OneofType,
  ProtoFile,
  type ProtoMessage,
  ServiceType,
  type TextReadOptions,
  type TextWriteOptions,
} from "./types.ts";
export { UNKNOWN_FIELDS, type UnknownField, unknownFields } from "./unknown_fields.ts";

// Types that the signatures above name.
export type { Diagnostic, DiagnosticLabel, Severity, Span } from "../../parser/mod.ts";
export type { EncodeOptions } from "../internal.ts";

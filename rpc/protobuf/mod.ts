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
export * from "./custom_options.ts";
export * from "./descriptor.ts";
export * from "./error.ts";
export * from "./generate.ts";
export * from "./load.ts";
export * from "./message_init.ts";
export * from "./print.ts";
export * from "./registry.ts";
export * from "./types.ts";
export * from "./unknown_fields.ts";

// Types that the signatures above name.
export type { Diagnostic, DiagnosticLabel, Severity, Span } from "../../parser/mod.ts";
export type { EncodeOptions } from "../internal.ts";

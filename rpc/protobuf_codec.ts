import { CodecError } from "./codec_error.ts";
import type { CodecMessage, RpcCodec } from "./codec.ts";

// These name only what the codec needs, so that `rpc` does not download `rpc/protobuf` for its
// types.

/**
 * The part of a `MessageType` of `rpc/protobuf` that {@linkcode protobufCodec} uses.
 *
 * @category Codecs
 */
export interface ProtobufMessageType {
  /** Returns the bytes of a message. */
  encode(message: object): Uint8Array<ArrayBuffer>;
  /** Reads a message. */
  decode(bytes: Uint8Array): unknown;
}

/**
 * The part of a `MethodType` of `rpc/protobuf` that {@linkcode protobufCodec} uses.
 *
 * @category Codecs
 */
export interface ProtobufMethodType {
  /** The name in the `.proto` file. */
  readonly name: string;
  /** The name in camel case. */
  readonly localName: string;
  /** The type of a request. */
  readonly input: ProtobufMessageType;
  /** The type of a response. */
  readonly output: ProtobufMessageType;
}

/**
 * The part of a `ServiceType` of `rpc/protobuf` that {@linkcode protobufCodec} uses.
 *
 * @category Codecs
 */
export interface ProtobufServiceType {
  /** The name without the package. */
  readonly name: string;
  /** The name with the package. */
  readonly fullName: string;
  /** The methods. */
  readonly methods: readonly ProtobufMethodType[];
}

/**
 * Protocol Buffers as codec: a method takes one message and returns one, or streams of them, as the service's `.proto` file says. Services
 * are registered under their full name or their simple one, methods named in camel case.
 *
 * @example
 * ```ts
 * import { protobufCodec, RpcClient, RpcServer } from "@groundwork/std/rpc";
 * import { parseProto } from "@groundwork/std/rpc/protobuf";
 * import { assertEquals } from "@std/assert";
 *
 * const { Arith } = await parseProto(`
 *   syntax = "proto3";
 *   message Pair { int32 a = 1; int32 b = 2; }
 *   message Sum { int32 value = 1; }
 *   service Arith { rpc Add(Pair) returns (Sum); }
 * `);
 * const codecs = [protobufCodec(Arith)];
 * const services = { Arith: { add: ({ a, b }: { a: number; b: number }) => ({ value: a + b }) } };
 * await using server = await RpcServer.start({ port: 0, codecs, services });
 * await using client = await RpcClient.connect(server.url, { codecs });
 * assertEquals(await client.call("Arith.add", [{ a: 2, b: 3 }]), { value: 5 });
 * ```
 *
 * @category Codecs
 */
export function protobufCodec(...services: readonly ProtobufServiceType[]): RpcCodec {
  const methods = new Map<string, ProtobufMethodType>();
  for (const service of services) {
    for (const method of service.methods) {
      for (const name of [service.name, service.fullName]) {
        methods.set(`${name}.${method.localName}`, method);
        methods.set(`${name}.${method.name}`, method);
      }
    }
  }
  const typeOf = ({ service, method, kind }: CodecMessage): ProtobufMessageType => {
    const found = methods.get(`${service}.${method}`);
    if (found === undefined) {
      throw new CodecError("unsupported", `No .proto file describes ${service}.${method}`);
    }
    return kind === "response" ? found.output : found.input;
  };
  return {
    name: "protobuf",
    encode(value, message) {
      const type = typeOf(message);
      if (message.kind !== "arguments") return type.encode(value as object);
      const [first = {}, ...more] = value as (object | null | undefined)[];
      if (more.length > 0) {
        throw new CodecError(
          "unsupported",
          `${message.service}.${message.method} takes one message`,
        );
      }
      // A stream goes by itself: the message in its place says nothing.
      return type.encode(first ?? {});
    },
    decode(bytes, message) {
      const value = typeOf(message).decode(bytes);
      return message.kind === "arguments" ? [value] : value;
    },
  };
}

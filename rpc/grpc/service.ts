import { Buffer } from "node:buffer";
import type { ProtoMessage, ServiceType } from "../protobuf/mod.ts";

/** A method and how its messages are written: what grpc-js calls a method definition. */
export interface MethodDefinition<Request, Response> {
  /** The path: `/package.Service/Method`. */
  readonly path: string;
  /** Whether the client sends a stream. */
  readonly requestStream: boolean;
  /** Whether the server sends a stream. */
  readonly responseStream: boolean;
  /** Writes a request. */
  readonly requestSerialize: (value: Request) => Uint8Array;
  /** Reads a request. */
  requestDeserialize(bytes: Uint8Array): Request;
  /** Writes a response. */
  readonly responseSerialize: (value: Response) => Uint8Array;
  /** Reads a response. */
  responseDeserialize(bytes: Uint8Array): Response;
  /** The name with a small first letter. */
  readonly originalName?: string;
}

/**
 * A service by its methods' names, as grpc-js and its loaders and generators have it.
 */
// deno-lint-ignore no-explicit-any -- the types of the messages belong to each method
export type ServiceDefinition = Readonly<Record<string, MethodDefinition<any, any>>>;

/** A service as `loadProto()` gives it, or as definitions of its methods. */
// deno-lint-ignore no-explicit-any -- whatever types were generated
export type Service = ServiceDefinition | ServiceType<any>;

/** Whether a service's types are known at run time only: those of `loadProto()` without generated types. */
export type IsUntyped<S> = 0 extends 1 & S ? true
  : S extends ServiceType<infer Methods> ? string extends keyof Methods ? true : false
  : false;

const definitions = new WeakMap<object, ServiceDefinition>();

/** Whether a service comes from a `.proto` file. */
export function isSchema(service: Service): service is ServiceType {
  return (service as ServiceType).kind === "service" && Array.isArray(service.methods);
}

/**
 * A service as definitions of its methods.
 *
 * @throws {TypeError} If it is not a service.
 */
export function definitionOf(service: Service, isGrpcJs = false): ServiceDefinition {
  if (typeof service !== "object" || service === null) {
    throw new TypeError("A service is needed: take it from loadProto(), or from generated code");
  }
  if (!isSchema(service)) {
    for (const [name, method] of Object.entries(service)) {
      if (typeof method?.path !== "string" || typeof method.requestDeserialize !== "function") {
        throw new TypeError(`This is not a service: ${name} is not the definition of a method`);
      }
    }
    return Object.fromEntries(
      Object.entries(service).map((
        [name, method],
      ) => [name, isGrpcJs || "requestType" in method ? withBuffers(method) : method]),
    );
  }
  let definition = definitions.get(service);
  if (definition === undefined) {
    definition = Object.fromEntries(service.methods.map((method) => {
      const { input, output } = method;
      const found: MethodDefinition<unknown, unknown> = {
        path: method.path,
        requestStream: method.clientStreaming,
        responseStream: method.serverStreaming,
        requestSerialize: (value) => input.encode(value as ProtoMessage),
        requestDeserialize: (bytes) => input.decode(bytes),
        responseSerialize: (value) => output.encode(value as ProtoMessage),
        responseDeserialize: (bytes) => output.decode(bytes),
        originalName: method.localName,
      };
      return [method.name, found];
    }));
    definitions.set(service, definition);
  }
  return definition;
}

/** Reads from a `Buffer`, as grpc-js does. The methods of proto-loader, which have a `requestType`, always need that. */
function withBuffers(
  method: MethodDefinition<unknown, unknown>,
): MethodDefinition<unknown, unknown> {
  const view = ({ buffer, byteOffset, length }: Uint8Array) =>
    Buffer.from(buffer, byteOffset, length);
  return {
    ...method,
    requestDeserialize: (bytes) => method.requestDeserialize(view(bytes)),
    responseDeserialize: (bytes) => method.responseDeserialize(view(bytes)),
  };
}

/** A method's name with a small first letter. */
export function localNameOf(name: string, method: MethodDefinition<unknown, unknown>): string {
  return method.originalName ?? name[0]!.toLowerCase() + name.slice(1);
}

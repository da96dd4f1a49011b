import { pickOptions } from "../../_internal/options.ts";
import {
  createRegistry,
  type FileDescriptorProto,
  type ProtoRegistry,
  type ServiceType,
  wellKnownTypes,
} from "../protobuf/mod.ts";
import { CHANNEL_RULES } from "./_options.ts";
import { GrpcChannel } from "./channel.ts";
import { grpcClient, type GrpcClientOptions } from "./client.ts";
import type { ClientDuplexStream } from "./client_call.ts";
import { reflectionService, type ReflectionVersion } from "./_reflection_schema.ts";
import { GrpcError, status } from "./status.ts";

/** The services and types that a server reports by reflection. */
export interface ReflectedServer {
  /** The services, by name. */
  readonly services: readonly ServiceType[];
  /** All types that they need. */
  readonly registry: ProtoRegistry;
}

interface ReflectionResponse {
  listServicesResponse?: { service: { name: string }[] };
  fileDescriptorResponse?: { fileDescriptorProto: Uint8Array[] };
  errorResponse?: { errorCode: number; errorMessage: string };
}

/**
 * Asks a server by reflection which services it has, with all that is needed to call them.
 *
 * @throws {GrpcError} `UNIMPLEMENTED` if the server has no reflection.
 */
export async function reflectServer(
  target: string | URL | GrpcChannel,
  options: GrpcClientOptions = {},
): Promise<ReflectedServer> {
  const isShared = target instanceof GrpcChannel;
  const channel = isShared ? target : new GrpcChannel(target, pickOptions(options, CHANNEL_RULES));
  if (!isShared) {
    options = Object.fromEntries(
      Object.entries(options).filter(([name]) => !Object.hasOwn(CHANNEL_RULES, name)),
    );
  }
  try {
    try {
      return await ask(channel, "v1", options);
    } catch (error) {
      if (!(error instanceof GrpcError) || error.code !== status.UNIMPLEMENTED) throw error;
      return await ask(channel, "v1alpha", options);
    }
  } finally {
    if (!isShared) await channel.close();
  }
}

async function ask(
  channel: GrpcChannel,
  version: ReflectionVersion,
  options: GrpcClientOptions,
): Promise<ReflectedServer> {
  const client = grpcClient(reflectionService(version), channel, options);
  const call = client.serverReflectionInfo() as ClientDuplexStream<object, ReflectionResponse>;
  const send = async (request: object): Promise<ReflectionResponse> => {
    await call.write(request).catch(() => {});
    const { value, done } = await call.next();
    if (done) throw new GrpcError(status.INTERNAL, "The server ended the reflection early");
    const { errorResponse } = value;
    if (errorResponse === undefined) return value;
    throw new GrpcError(status.NOT_FOUND, errorResponse.errorMessage);
  };
  try {
    const files = new Map<string, FileDescriptorProto>();
    const type = wellKnownTypes().message("google.protobuf.FileDescriptorProto");
    const fetch = async (request: object) => {
      const { fileDescriptorResponse } = await send(request);
      for (const bytes of fileDescriptorResponse?.fileDescriptorProto ?? []) {
        const file = type.decode(bytes) as FileDescriptorProto;
        files.set(file.name ?? "", file);
      }
    };
    const list = (await send({ listServices: "*" })).listServicesResponse?.service ?? [];
    for (const { name } of list) await fetch({ fileContainingSymbol: name });
    const registry = createRegistry();
    // Imports go first; a cycle of imports is not followed.
    const add = async (name: string, importers: readonly string[]): Promise<void> => {
      if (registry.file(name) !== undefined || importers.includes(name)) return;
      if (!files.has(name)) await fetch({ fileByFilename: name });
      const file = files.get(name);
      if (file === undefined) throw new GrpcError(status.NOT_FOUND, `The server has no ${name}`);
      for (const imported of file.dependency) await add(imported, [...importers, name]);
      registry.addFile(file);
    };
    for (const name of [...files.keys()]) await add(name, []);
    return { services: list.map(({ name }) => registry.service(name)), registry };
  } finally {
    await call.end();
    await call.return!();
  }
}

import type { ProtoFile, ProtoRegistry, ServiceType } from "../protobuf/mod.ts";
import { FileNames } from "./_file_names.ts";
import type { GrpcServer } from "./server.ts";
import type { ServerCall } from "./server_call.ts";
import { status } from "./status.ts";
import { reflectionService } from "./_reflection_schema.ts";

export { reflectionService, type ReflectionVersion } from "./_reflection_schema.ts";

interface ReflectionRequest {
  host: string;
  fileByFilename?: string;
  fileContainingSymbol?: string;
  fileContainingExtension?: { containingType: string; extensionNumber: number };
  allExtensionNumbersOfType?: string;
  listServices?: string;
}

/**
 * Lets clients such as `grpcurl` ask a server what it offers (gRPC Server Reflection, v1 and v1alpha).
 * It tells of the services that come from `.proto` files.
 *
 * @example
 * ```ts
 * import { GrpcServer, ReflectionService } from "@groundwork/std/rpc/grpc";
 *
 * const server = new GrpcServer();
 * new ReflectionService().addToServer(server);
 * ```
 */
export class ReflectionService {
  /** Adds the service, in both versions, to a server. */
  addToServer(server: GrpcServer): void {
    const names = new FileNames();
    for (const version of ["v1", "v1alpha"] as const) {
      server.add(reflectionService(version), {
        async *serverReflectionInfo(call: ServerCall<ReflectionRequest, unknown>) {
          for await (const request of call) {
            yield {
              validHost: request.host,
              originalRequest: request,
              ...respond(server.services, names, request),
            };
          }
        },
      });
    }
  }
}

function respond(
  services: readonly ServiceType[],
  names: FileNames,
  request: ReflectionRequest,
): object {
  if (request.listServices !== undefined) {
    const fullNames = new Set(services.map(({ fullName }) => fullName));
    const service = [...fullNames].sort().map((name) => ({ name }));
    return { listServicesResponse: { service } };
  }
  const registries = new Set(services.map(({ file }) => file.registry));
  for (const registry of registries) names.add(registry);
  for (const registry of registries) {
    const found = find(registry, names, request);
    if (found !== undefined) return found;
  }
  const errorResponse = { errorCode: status.NOT_FOUND, errorMessage: "not found" };
  return { errorResponse };
}

function find(
  registry: ProtoRegistry,
  names: FileNames,
  request: ReflectionRequest,
): object | undefined {
  const { fileByFilename, fileContainingSymbol, fileContainingExtension } = request;
  if (request.allExtensionNumbersOfType !== undefined) {
    const baseTypeName = request.allExtensionNumbersOfType;
    if (registry.find(baseTypeName) === undefined) return undefined;
    const extensionNumber = registry.extensionsOf(baseTypeName).map(({ number }) => number);
    return { allExtensionNumbersResponse: { baseTypeName, extensionNumber } };
  }
  let file: ProtoFile | undefined;
  if (fileByFilename !== undefined) {
    file = names.file(fileByFilename) ?? registry.file(fileByFilename);
  } else if (fileContainingSymbol !== undefined) {
    // Methods and fields are found by what they belong to.
    const owner = fileContainingSymbol.replace(/\.[^.]*$/, "");
    file = (registry.find(fileContainingSymbol) ?? registry.find(owner))?.file;
  } else if (fileContainingExtension !== undefined) {
    const { containingType, extensionNumber } = fileContainingExtension;
    file = registry.extensionOf(containingType, extensionNumber)?.file;
  }
  if (file === undefined) return undefined;
  const fileDescriptorProto = withImports(file).map((each) => names.encode(each));
  return { fileDescriptorResponse: { fileDescriptorProto } };
}

/** A file and all that it needs, itself first. */
function withImports(file: ProtoFile): ProtoFile[] {
  const files = new Set([file]);
  for (const each of files) {
    for (const name of each.proto.dependency) {
      const imported = each.registry.file(name);
      if (imported !== undefined) files.add(imported);
    }
  }
  return [...files];
}

import { KvError, LimitError } from "../../kv/mod.ts";
import {
  GrpcError,
  GrpcServer,
  ReflectionService,
  type ServerCall,
  status,
} from "../../rpc/grpc/mod.ts";
import { parseProto, type ServiceType } from "../../rpc/protobuf/mod.ts";
import type { Coordinator } from "./_coordinator.ts";
import { TinyKv } from "./_tinykv.ts";
import { TINYKV_FILES } from "./_tinykv_schema.ts";
import { SHARDED_LIMITS } from "./limits.ts";
import { ShardedError } from "./store/sharded_error.ts";

const STATUSES = {
  unknown_outcome: status.UNKNOWN,
  disk_full: status.RESOURCE_EXHAUSTED,
  too_large: status.RESOURCE_EXHAUSTED,
  too_old: status.OUT_OF_RANGE,
  invalid_argument: status.INVALID_ARGUMENT,
} as const;

function fail(error: unknown): never {
  if (error instanceof ShardedError) {
    throw new GrpcError(
      STATUSES[error.code as keyof typeof STATUSES] ?? status.UNAVAILABLE,
      error.message,
    );
  }
  if (error instanceof LimitError) throw new GrpcError(status.RESOURCE_EXHAUSTED, error.message);
  if (!(error instanceof KvError)) throw error;
  throw new GrpcError(
    error.code === "KV_CONFLICT" ? status.ABORTED : status.INVALID_ARGUMENT,
    error.message,
  );
}

let schema: Promise<{ TinyKv: ServiceType; Timestamps: ServiceType }> | undefined;

export function loadSchema(): NonNullable<typeof schema> {
  return schema ??= parseProto(TINYKV_FILES["tinykvpb.proto"]!, {
    name: "tinykvpb.proto",
    files: TINYKV_FILES,
  });
}

/** Returns a server, without a port, for TinyKV's calls. */
export async function grpcServer(
  coordinator: Coordinator,
  isAuthorized: (header: string) => boolean,
): Promise<GrpcServer> {
  const services = await loadSchema();
  const calls = new TinyKv(coordinator);
  const server = new GrpcServer({
    limits: { receiveMessageBytes: 2 * SHARDED_LIMITS.transactionBytes },
    interceptors: [async (call, next) => {
      if (isAuthorized(String(call.metadata.get("authorization")[0]))) return await next();
      throw new GrpcError(
        status.UNAUTHENTICATED,
        `Send the metadata "authorization: Bearer <token>"`,
      );
    }],
  });
  const names = Object.getOwnPropertyNames(TinyKv.prototype).filter((name) =>
    name !== "constructor"
  );
  server.add(
    services.TinyKv,
    Object.fromEntries((names as (keyof TinyKv)[]).map((name) => [
      name,
      (call: ServerCall<unknown, unknown>) =>
        calls[name](call.request as never, call.signal).catch(fail),
    ])),
  );
  server.add(services.Timestamps, {
    get: () => coordinator.regions.timestamp().then((now) => ({ timestamp: BigInt(now) }), fail),
  });
  new ReflectionService().addToServer(server);
  return server;
}

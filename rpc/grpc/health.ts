import { Waiters } from "../../_internal/sync/waiters.ts";
import type { ProtoFile, ServiceType } from "../protobuf/mod.ts";
import { readSchema } from "./_own_schema.ts";
import type { GrpcServer } from "./server.ts";
import type { ServerCall } from "./server_call.ts";
import { GrpcError, status } from "./status.ts";

/** Whether a service can be called, as health checks report it. */
export type ServingStatus = "UNKNOWN" | "SERVING" | "NOT_SERVING";

const NUMBERS = { UNKNOWN: 0, SERVING: 1, NOT_SERVING: 2, SERVICE_UNKNOWN: 3 } as const;

const PROTO = `
  syntax = "proto3";
  package grpc.health.v1;
  message HealthCheckRequest { string service = 1; }
  message HealthCheckResponse {
    enum ServingStatus { UNKNOWN = 0; SERVING = 1; NOT_SERVING = 2; SERVICE_UNKNOWN = 3; }
    ServingStatus status = 1;
  }
  message HealthListRequest {}
  message HealthListResponse { map<string, HealthCheckResponse> statuses = 1; }
  service Health {
    rpc Check(HealthCheckRequest) returns (HealthCheckResponse);
    rpc List(HealthListRequest) returns (HealthListResponse);
    rpc Watch(HealthCheckRequest) returns (stream HealthCheckResponse);
  }`;

let schema: ProtoFile | undefined;

/** The standard health service, `grpc.health.v1.Health`: also for clients. */
export function healthService(): ServiceType {
  schema ??= readSchema("grpc/health/v1/health.proto", PROTO);
  return schema.services[0]!;
}

type HealthCall = ServerCall<{ service: string }, { status: number }>;

/**
 * Tells load balancers and probes whether services can be called. The empty name stands for the
 * whole server.
 *
 * @example
 * ```ts
 * import { grpcClient, GrpcServer, HealthImplementation, healthService } from "@groundwork/std/rpc/grpc";
 * import { assertEquals } from "@std/assert";
 *
 * const server = new GrpcServer();
 * const health = new HealthImplementation({ "": "SERVING" });
 * health.addToServer(server);
 * await server.start({ port: 0 });
 *
 * await using probe = grpcClient(healthService(), `localhost:${server.port}`);
 * assertEquals(await probe.check({ service: "" }), { status: 1 });
 * await server.close();
 * ```
 */
export class HealthImplementation {
  readonly #statuses = new Map<string, ServingStatus>();
  readonly #watchers = new Waiters();

  /** Makes a service that reports these statuses, by the names of services. */
  constructor(statuses: Readonly<Record<string, ServingStatus>> = {}) {
    for (const [service, found] of Object.entries(statuses)) this.setStatus(service, found);
  }

  /**
   * Changes the status of a service. Watchers are told.
   *
   * @throws {TypeError} If that is not a status.
   */
  setStatus(service: string, serving: ServingStatus): void {
    if (!Object.hasOwn(NUMBERS, serving)) throw new TypeError(`There is no status ${serving}`);
    this.#statuses.set(service, serving);
    this.#watchers.wake();
  }

  /** Adds the service to a server. */
  addToServer(server: GrpcServer): void {
    server.add(healthService(), {
      check: ({ request }: HealthCall) => {
        const found = this.#statuses.get(request.service);
        if (found === undefined) throw new GrpcError(status.NOT_FOUND, "unknown service");
        return { status: NUMBERS[found] };
      },
      list: () => ({
        statuses: Object.fromEntries(
          [...this.#statuses].map(([service, found]) => [service, { status: NUMBERS[found] }]),
        ),
      }),
      watch: (call: HealthCall) => this.#watch(call),
    });
  }

  async *#watch({ request, signal }: HealthCall): AsyncGenerator<{ status: number }> {
    let told: number | undefined;
    while (!signal.aborted) {
      const current = NUMBERS[this.#statuses.get(request.service) ?? "SERVICE_UNKNOWN"];
      if (current !== told) {
        told = current;
        yield { status: current };
        continue;
      }
      await this.#watchers.wait(signal);
    }
  }
}

import { join } from "@std/path";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { authorityOf, isAnyAddress } from "../../../_internal/net/address.ts";
import { systemClock, type Timer } from "../../../_internal/time.ts";
import { RpcRegistry } from "../../../rpc/mod.ts";
import {
  GRPC_HTTP2_LIMITS,
  GrpcError,
  GrpcServer,
  HealthImplementation,
  ReflectionService,
  type ServerInterceptor,
  status,
} from "../../../rpc/grpc/mod.ts";
import { ChatRooms } from "../../../rpc/examples/chat/internal.ts";
import type { HttpServer } from "../../../web/mod.ts";
import { http2 } from "../../../web/http2/mod.ts";
import { type OpenRpc, rpcPage } from "./page.ts";
import { copyFolder } from "../../stack/copy.ts";
import { httpStats, listenHttp } from "../../stack/listen.ts";
import { DefinedService } from "../../stack/defined_service.ts";
import { serviceApp } from "../../stack/service_app.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../../stack/service.ts";
import { GRPC } from "./definition.ts";

/** Options of {@linkcode rpcService}. */
export interface RpcServiceOptions {
  /** Port that must be free; without it 50051, or the next free one. 0 for any. */
  port?: number;
}

/** How often the registry and the health service learn what runs, and how long that holds. */
const REPORT_MS = 1_000;
const LEASE_MS = 15_000;

/**
 * A service that speaks gRPC, with health, reflection and a chat, and keeps a registry of where services
 * run: below `/services` of the same port, with the stack's own services in it. Its page in the console
 * shows both, and calls any method.
 */
export function rpcService(options: RpcServiceOptions = {}): Service {
  return new RpcService(GRPC, options);
}

class RpcService extends DefinedService<RpcServiceOptions> {
  readonly page: ConsolePage = rpcPage(() => this.#open);
  #open: OpenRpc | undefined;
  #listening: HttpServer | undefined;
  #timer: Timer | undefined;
  #folder = "";

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    this.#folder = join(context.dataDir, this.name);
    makePrivateFolder(this.#folder);
    const server = new GrpcServer({ interceptors: [guard(context)] });
    const health = new HealthImplementation({ "": "SERVING" });
    health.addToServer(server);
    new ReflectionService().addToServer(server);
    await new ChatRooms({ uploads: this.#folder }).addToServer(server);
    const registry = new RpcRegistry();

    const app = serviceApp(context, this.name);
    app.all("/services", (c) => registry.fetch(c.lazyReq, c.info));
    app.all("/services/*", (c) => registry.fetch(c.lazyReq, c.info));
    // What is left are calls by gRPC-Web and Connect.
    app.post("/*", (c) => server.fetch(c.lazyReq, c.info));
    const choice = {
      ...this.portChoice(),
      http2: http2({
        onStream: server.onStream,
        limits: GRPC_HTTP2_LIMITS,
      }),
    };
    const listening = this.#listening = await listenHttp(context, choice, app.fetch);
    const { port } = listening.addr;
    const near = isAnyAddress(context.hostname) ? "127.0.0.1" : context.hostname;
    const endpoints = this.endpointsAt(context, port);
    const command = endpoints[0]!.command!;
    this.#open = { server, registry, address: authorityOf(near, port), command };
    const report = (): void => reportServices(context, registry, health);
    report();
    this.#timer = systemClock.every(REPORT_MS, report);
    return endpoints;
  }

  stats(): Record<string, number> {
    return httpStats(this.#listening);
  }

  /** Files that people sent in the chat; what they said is not kept. */
  async backup(folder: string): Promise<void> {
    await copyFolder(this.#folder, folder);
  }

  protected override async close(): Promise<void> {
    this.#timer?.cancel();
    const open = this.#open;
    this.#open = undefined;
    await open?.registry.close();
    await this.#listening?.close();
    this.#listening = undefined;
  }
}

/** Asks for the stack's password, and counts calls as the other services count requests. */
function guard({ access, metrics }: ServiceContext): ServerInterceptor {
  return async (call, next) => {
    const start = systemClock.monotonic();
    let code: number = 200;
    try {
      const [authorization] = call.metadata.get("authorization");
      if (access !== undefined && access.authenticate(authorization?.toString()) === undefined) {
        throw new GrpcError(status.UNAUTHENTICATED, "The password is missing or wrong");
      }
      await next();
    } catch (error) {
      const isOurs = !(error instanceof GrpcError) ||
        [status.INTERNAL, status.UNKNOWN, status.DATA_LOSS].includes(error.code as 13);
      code = isOurs ? 500 : 400;
      throw error;
    } finally {
      metrics.record({
        service: GRPC.id,
        method: "gRPC",
        path: call.getPath(),
        status: code,
        durationMs: systemClock.monotonic() - start,
      });
    }
  };
}

/** Tells the registry and gRPC's health service which services of the stack can do their work. */
function reportServices(
  { services, health }: ServiceContext,
  registry: RpcRegistry,
  grpcHealth: HealthImplementation,
): void {
  const problems = new Map(health?.().services.map(({ name, problem }) => [name, problem]));
  for (const { name, state, endpoints } of services) {
    const works = state === "running" && problems.get(name) === undefined;
    grpcHealth.setStatus(name, works ? "SERVING" : "NOT_SERVING");
    for (const { url, label, isDetail } of endpoints) {
      if (isDetail) continue;
      if (works) registry.register(name, { url, metadata: { label } }, LEASE_MS);
      else registry.remove(name, url);
    }
  }
}

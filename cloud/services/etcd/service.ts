import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { join } from "@std/path";
import { systemClock } from "../../../_internal/time.ts";
import {
  DEFAULT_ETCD_LIMITS,
  type EtcdLimits,
  type EtcdMember,
  type ExternalAuth,
  LocalCluster,
} from "../../../raft/etcd/mod.ts";
import { GrpcError, type ServerInterceptor, status } from "../../../rpc/grpc/mod.ts";
import type { HttpServer, RouteHandler } from "../../../web/mod.ts";
import { http2 } from "../../../web/http2/mod.ts";
import { Access } from "../../stack/access.ts";
import { MessageCounts, type OpenRaft, raftPage } from "./page.ts";
import { httpStats, listenHttp } from "../../stack/listen.ts";
import { DefinedService } from "../../stack/defined_service.ts";
import { serviceApp, withPassword } from "../../stack/service_app.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../../stack/service.ts";
import { ETCD } from "./definition.ts";

/** Options of {@linkcode raftService}. */
export interface RaftServiceOptions {
  /** A version of etcd to insist on. There is only one, so any other is an error. */
  version?: string | number;
  /** Port that must be free; without it 2379, or the next free one. 0 for any. */
  port?: number;
  /** The password, with any user name. A stack's own password overrides it. */
  password?: string;
  /** The limits of the store. By default its quota follows the stack's memory. */
  limits?: Partial<EtcdLimits>;
  /** The history that is kept; the last 10,000 revisions by default. */
  autoCompaction?: { revisions: number } | { ageMs: number };
}

/** Slower than a node's defaults: an idle stack should idle, and an election should be visible. */
const TIMING = { heartbeatMs: 200, electionMs: 600 };
/** Without compaction, the history of a few busy keys would fill the quota. */
const KEPT_REVISIONS = 10_000;
/** Memory for each byte of the quota: three copies, each with its index, its caches and its log. */
const MEMORY_FACTOR = 6;
/** Paths on which the store asks for the password itself, in the way that etcd's clients expect. */
const GATEWAY_PATHS = ["/v3/*", "/v3beta/*", "/v3alpha/*", "/version"];

/**
 * A service that runs a replicated store of three nodes, with etcd's API on one port. Clients give the stack's
 * password with any user name. Its page in the console shows the nodes, and stops and partitions them.
 */
export function raftService(options: RaftServiceOptions = {}): Service {
  return new RaftService(ETCD, options);
}

class RaftService extends DefinedService<RaftServiceOptions> {
  readonly page: ConsolePage = raftPage(
    () => this.#open,
    () => this.#demonstration ??= startDemonstration(),
  );
  #open: OpenRaft | undefined;
  #demonstration: Promise<OpenRaft & AsyncDisposable> | undefined;
  #listening: HttpServer | undefined;

  protected override async open(given: ServiceContext): Promise<Endpoint[]> {
    const context = withPassword(given, this.options.password);
    const { access, memoryBytes = Infinity } = context;
    this.#listening = await this.#listen(context);
    const endpoints = this.endpointsAt(context, this.#listening.addr.port);
    const { url, command = "" } = endpoints[0]!;
    const external = access?.password === undefined ? undefined : passwordAuth(access);
    const messages = new MessageCounts();
    try {
      const cluster = await LocalCluster.start({
        ...TIMING,
        dataDir: join(context.dataDir, this.name),
        advertiseClientUrls: [url],
        autoCompaction: this.options.autoCompaction ?? { revisions: KEPT_REVISIONS },
        limits: {
          quotaBytes: Math.min(
            DEFAULT_ETCD_LIMITS.quotaBytes,
            Math.ceil(memoryBytes / MEMORY_FACTOR),
          ),
          ...this.options.limits,
        },
        interceptors: [recordCalls(context)],
        ...(external && { auth: { external } }),
        onMessage: (from, to, kind) => messages.add(from, to, kind),
        onFailure: () => void this.#fail(),
        log: ({ level, message }) => level === "error" && context.log(message),
      });
      this.#open = { cluster, messages, command };
    } catch (error) {
      await this.close();
      throw error;
    }
    return endpoints;
  }

  #listen(context: ServiceContext): Promise<HttpServer> {
    const serving = () => this.#open?.cluster.serving;
    const respond: RouteHandler = (c) =>
      serving()?.fetch(c.req, c.info) ?? c.text("No node is running\n", 503);
    const app = serviceApp(context, this.name, {
      beforePassword: (open) => GATEWAY_PATHS.forEach((path) => open.all(path, respond)),
    });
    app.all("/*", respond);
    return listenHttp(context, {
      ...this.portChoice(),
      http2: http2({
        onStream: (stream, connection) => serving()?.onStream(stream, connection) ?? false,
        limits: { streams: 1_000, idleTimeoutMs: Infinity },
      }),
    }, app.fetch);
  }

  /** A node has died by itself: the stack starts the whole service again. */
  async #fail(): Promise<void> {
    if (this.#open === undefined) return;
    await this.close();
    if (this.state === "running") this.ended();
  }

  get #serving(): EtcdMember {
    const member = this.#open?.cluster.serving;
    if (member === undefined) throw new Error("no node is running");
    return member;
  }

  async check(): Promise<void> {
    await this.#serving.check();
  }

  stats(): Record<string, number> {
    const { nodes = [], serving } = this.#open?.cluster ?? {};
    const { keyBytes = 0, ...store } = serving?.stats() ?? {};
    const running = nodes.filter(({ member }) => member !== undefined).length;
    return {
      ...httpStats(this.#listening),
      ...store,
      stored_bytes: keyBytes,
      nodes_running: running,
    };
  }

  /** Needs a quorum: a node by itself may lack acknowledged writes. */
  async backup(folder: string): Promise<void> {
    const member = this.#serving;
    await member.node.readIndex().catch((cause) => {
      throw new Error("there is no quorum; start or reconnect its nodes in the console", { cause });
    });
    await LocalCluster.restore(await member.snapshot(), folder);
  }

  /** Each node has verified its checksums when it started; this compares their keys. */
  async verify(): Promise<void> {
    const members = this.#open?.cluster.nodes.flatMap(({ member }) => member ?? []) ?? [];
    const revision = BigInt(this.#serving.stats().revision);
    await Promise.all(members.map(({ node }) => node.readIndex()));
    const hashes = await Promise.all(
      members.map((member) => member.call("Maintenance", "hashKV", { revision })),
    );
    const differs = hashes.some((a) =>
      hashes.some((b) => a.compactRevision === b.compactRevision && a.hash !== b.hash)
    );
    if (differs) throw new Error(`the nodes differ at revision ${revision}`);
  }

  protected override async close(): Promise<void> {
    const [open, listening] = [this.#open, this.#listening];
    const demonstration = this.#demonstration;
    this.#open = this.#listening = this.#demonstration = undefined;
    await open?.cluster.close();
    await listening?.shutdown();
    await (await demonstration?.catch(() => {}))?.[Symbol.asyncDispose]();
  }
}

/** Starts a temporary cluster, whose nodes the console may stop. */
async function startDemonstration(): Promise<OpenRaft & AsyncDisposable> {
  const messages = new MessageCounts();
  const dataDir = await Deno.makeTempDir({ prefix: "groundwork-" });
  const cluster = await LocalCluster.start({
    ...TIMING,
    dataDir,
    onMessage: (from, to, kind) => messages.add(from, to, kind),
  });
  const dispose = () => cluster.close().then(() => Deno.remove(dataDir, { recursive: true }));
  return { cluster, messages, command: "", [Symbol.asyncDispose]: dispose };
}

/** etcd's clients trade the password for a token, which lasts until the service stops; others send it as in HTTP. */
function passwordAuth(access: Access): ExternalAuth {
  const token = randomBytes(24).toString("hex");
  const byToken = new Access({ password: token });
  return {
    authenticate(password) {
      const basic = `Basic ${Buffer.from(`:${password}`).toString("base64")}`;
      return access.authenticate(basic) === undefined ? undefined : token;
    },
    verify: (given) =>
      (byToken.authenticate(`Bearer ${given}`) ?? access.authenticate(given)) !== undefined,
  };
}

/** Counts calls as the other services count requests. Streams are left out: they last as long as a client likes. */
function recordCalls({ metrics }: ServiceContext): ServerInterceptor {
  return (call, next) => {
    const [path, start] = [call.getPath(), systemClock.monotonic()];
    const record = (status: number) =>
      metrics.record({
        service: ETCD.id,
        method: "gRPC",
        path,
        status,
        durationMs: systemClock.monotonic() - start,
      });
    const handled = next();
    if (/\/(?:Watch|LeaseKeepAlive|Observe)$/.test(path)) return handled;
    handled.then(
      () => record(200),
      (error) =>
        record(error instanceof GrpcError && error.code === status.UNAVAILABLE ? 503 : 400),
    );
    return handled;
  };
}

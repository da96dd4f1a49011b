import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { type Clock, systemClock } from "../../../_internal/time.ts";
import { setRootPassword } from "../../../servers/etcd/internal.ts";
import {
  DEFAULT_ETCD_LIMITS,
  type EtcdLimits,
  EtcdMember,
  type ExternalAuth,
  LocalCluster,
} from "../../../servers/etcd/mod.ts";
import { GrpcError, type ServerInterceptor, status } from "../../../rpc/grpc/mod.ts";
import { http2 } from "../../../web/http2/mod.ts";
import type { RouteHandler } from "../../../web/mod.ts";
import type { Driver, DriverContext, Server, ServerClock } from "../../drivers/driver.ts";
import { appOf, type HttpDoor, openHttpDoor } from "../../drivers/http_door.ts";
import { Access } from "../../stack/access.ts";
import type { Settings } from "../../stack/definition.ts";
import type { ServiceContext } from "../../stack/service.ts";
import { ETCD } from "./definition.ts";
import { MessageCounts } from "./_message_counts.ts";

/** Options of `raftService()`. */
export interface RaftServiceOptions {
  /** A version of etcd to insist on. There is only one, so any other is an error. */
  version?: string | number;
  /** Port that must be free; without it 2379, or the next free one. 0 for any. */
  port?: number;
  /** The password of the user `root`. A stack's own password overrides it. */
  password?: string;
  /** The limits of the store. By default its quota follows the stack's memory. */
  limits?: Partial<EtcdLimits>;
  /** The history that is kept; the last 10,000 revisions by default. */
  autoCompaction?: { revisions: number } | { ageMs: number };
}

export interface EtcdData {
  leases: { ID: bigint; TTL: bigint }[];
  keys: { key: Uint8Array; value: Uint8Array; lease: bigint }[];
  /** A fork starts from it. A reset writes the keys instead, so that watchers see the changes. */
  backup?: Uint8Array;
}

type Context = DriverContext<RaftServiceOptions, EtcdData>;

/** Slower than a node's defaults: an idle stack should idle, and an election should be visible. */
export const TIMING = { heartbeatMs: 200, electionMs: 600 };
/** Without compaction, the history of a few busy keys would fill the quota. */
const KEPT_REVISIONS = 10_000;
/** Memory for each byte of the quota: three copies, each with its index, its caches and its log. */
const MEMORY_FACTOR = 6;
/** Paths on which the store asks for the password itself, in the way that etcd's clients expect. */
const GATEWAY_PATHS = ["/v3/*", "/v3beta/*", "/v3alpha/*", "/version"];
/** As in etcd, they need no login, since health checks have none. */
const PROBE_PATHS = ["/health", "/livez", "/readyz"];
/** The calls of one connection, as in `EtcdServer`. */
const MAX_STREAMS = 10_000;
const ALL_KEYS = { key: new Uint8Array(1), rangeEnd: new Uint8Array(1) };
const NO_SPACE = 1;
const ACTIVATE = 1;
const DEACTIVATE = 2;

/** etcd behind its door: three nodes on a folder, or one in memory. */
export class OpenEtcd implements Server<EtcdData> {
  readonly messages: MessageCounts = new MessageCounts();
  cluster: LocalCluster | undefined;
  #single: EtcdMember | undefined;
  #door!: HttpDoor;

  static async open(context: Context): Promise<OpenEtcd> {
    const server = new OpenEtcd();
    server.#door = await server.#openDoor(context);
    if (context.folder === undefined) await server.#startSingle(context);
    else await server.#startCluster(context, context.folder);
    return server;
  }

  #openDoor(context: Context): Promise<HttpDoor> {
    const respond: RouteHandler = (c) =>
      this.#serving?.fetch(c.req, c.info) ?? c.text("No node is running\n", 503);
    const app = appOf(context, ETCD.id, {
      password: context.folder && context.settings.password,
      beforePassword: (open) =>
        [...GATEWAY_PATHS, ...PROBE_PATHS].forEach((path) => open.all(path, respond)),
    });
    app.all("/*", respond);

    const streams = http2({
      onStream: (stream, connection) => this.#serving?.onStream(stream, connection) ?? false,
      limits: { streams: MAX_STREAMS, idleTimeoutMs: Infinity },
    });
    return openHttpDoor(context, ETCD.name, { http2: streams }, app.fetch);
  }

  async #startSingle({ settings, data, clock }: Context): Promise<void> {
    const { password, limits, autoCompaction } = settings;
    await using resources = new AsyncDisposableStack();
    const member = resources.use(
      await EtcdMember.start({
        members: new Map([[1n, this.#door.url]]),
        clock: leaseClock(clock),
        advertiseClientUrls: [this.#door.url],
        ...limits && { limits },
        ...autoCompaction && { autoCompaction },
      }),
    );
    if (data?.backup) member.adopt(data.backup);
    else if (password !== undefined) await setRootPassword(member, password);
    this.#single = member;
    resources.move();
  }

  async #startCluster(context: Context, dataDir: string): Promise<void> {
    const { password, limits, autoCompaction = { revisions: KEPT_REVISIONS } } = context.settings;
    const stack = context.stack!;
    const { access } = stack;
    const quotaBytes = Math.ceil((stack.memoryBytes ?? Infinity) / MEMORY_FACTOR);
    await using resources = new AsyncDisposableStack();
    const cluster = await LocalCluster.start({
      ...TIMING,
      dataDir,
      advertiseClientUrls: [this.#door.url],
      autoCompaction,
      limits: { quotaBytes: Math.min(DEFAULT_ETCD_LIMITS.quotaBytes, quotaBytes), ...limits },
      interceptors: [recordCalls(stack)],
      ...access?.password !== undefined && { auth: { external: passwordAuth(access) } },
      onMessage: (from, to, kind) => this.messages.add(from, to, kind),
      onFailure: () => context.ended("failure"),
      log: ({ level, message }) => level === "error" && stack.log(message),
    });
    resources.defer(() => cluster.close());

    // Clients reach the cluster only once it asks for the password.
    if (password !== undefined && access?.password === undefined) {
      await setRootPassword(cluster.serving!, password);
    }
    this.cluster = cluster;
    resources.move();
  }

  get #serving(): EtcdMember | undefined {
    return this.#single ?? this.cluster?.serving;
  }

  get #member(): EtcdMember {
    const member = this.#serving;
    if (member === undefined) throw new Error("no node is running");
    return member;
  }

  get foundSettings(): Settings {
    return this.needsLogin() ? { hasStoredLogin: true } : {};
  }

  /** A node that is cut off may not know yet that authentication is on. */
  needsLogin(): boolean {
    const members = this.cluster?.nodes.map(({ member }) => member) ?? [this.#single];
    return members.some((member) => member?.isAuthEnabled);
  }

  async #leaseIds(): Promise<bigint[]> {
    const { leases } = await this.#member.call("Lease", "leaseLeases", {});
    return leases.map(({ ID }: { ID: bigint }) => ID);
  }

  async capture(): Promise<EtcdData> {
    const member = this.#member;
    const { kvs } = await member.call("KV", "range", ALL_KEYS);
    const leases: EtcdData["leases"] = [];
    for (const ID of await this.#leaseIds()) {
      const { TTL, grantedTTL } = await member.call("Lease", "leaseTimeToLive", { ID });
      if (TTL >= 0n) leases.push({ ID, TTL: grantedTTL });
    }
    const alive = new Set([0n, ...leases.map(({ ID }) => ID)]);
    const keys = (kvs as EtcdData["keys"]).filter(({ lease }) => alive.has(lease));
    const backup = await member.snapshot();
    return { leases, keys: keys.map(({ key, value, lease }) => ({ key, value, lease })), backup };
  }

  async restore({ leases, keys }: EtcdData): Promise<void> {
    const member = this.#member;
    for (const ID of await this.#leaseIds()) {
      // It fails for a lease that has expired meanwhile.
      await member.call("Lease", "leaseRevoke", { ID }).catch(() => {});
    }
    await member.call("KV", "deleteRange", ALL_KEYS);
    for (const lease of leases) await member.call("Lease", "leaseGrant", lease);
    for (const key of keys) await member.call("KV", "put", key);
  }

  async setReadOnly(isReadOnly: boolean): Promise<void> {
    const member = this.#member;
    const action = isReadOnly ? ACTIVATE : DEACTIVATE;
    await member.call("Maintenance", "alarm", {
      action,
      memberID: member.node.id,
      alarm: NO_SPACE,
    });
  }

  /** A proposal without effect is applied after the revocations of expired leases. */
  async afterJump(): Promise<void> {
    await this.#member.call("Maintenance", "alarm", { action: DEACTIVATE });
  }

  async check(): Promise<void> {
    await this.#member.check();
  }

  stats(): Record<string, number> {
    const { nodes = [], serving } = this.cluster ?? {};
    const { keyBytes = 0, ...store } = serving?.stats() ?? {};
    const running = nodes.filter(({ member }) => member !== undefined).length;
    return {
      ...this.#door.stats(),
      ...store,
      stored_bytes: keyBytes,
      nodes_running: running,
    };
  }

  /** Needs a quorum: a node by itself may lack acknowledged writes. */
  async backup(folder: string): Promise<void> {
    const member = this.#member;
    await member.node.readIndex().catch((cause) => {
      throw new Error("there is no quorum; start or reconnect its nodes in the console", { cause });
    });
    await LocalCluster.restore(await member.snapshot(), folder);
  }

  /** Each node has verified its checksums when it started; this compares their keys. */
  async verify(): Promise<void> {
    const members = this.cluster?.nodes.flatMap(({ member }) => member ?? []) ?? [];
    const revision = BigInt(this.#member.stats().revision);
    await Promise.all(members.map(({ node }) => node.readIndex()));
    const hashes = await Promise.all(
      members.map((member) => member.call("Maintenance", "hashKV", { revision })),
    );
    const differs = hashes.some((a) =>
      hashes.some((b) => a.compactRevision === b.compactRevision && a.hash !== b.hash)
    );
    if (differs) throw new Error(`the nodes differ at revision ${revision}`);
  }

  async close(): Promise<void> {
    await (this.#single ?? this.cluster)?.close();
    await this.#door.shutdown();
  }
}

/** Leases follow the monotonic time, which must therefore freeze with the date. */
function leaseClock(clock: ServerClock): Clock {
  return {
    now: () => clock.now(),
    monotonic: () => clock.elapsed!(),
    after: (delayMs, run) => clock.after(delayMs, run),
    every: (intervalMs, run) => clock.every(intervalMs, run),
  };
}

/** etcd's clients trade the password for a token, which lasts until the service stops; others send it as in HTTP. */
function passwordAuth(access: Access): ExternalAuth {
  const token = randomBytes(24).toString("hex");
  const byToken = new Access({ password: token });
  return {
    authenticate(password, name) {
      if (name !== "root") return undefined;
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

/** The driver of the etcd-compatible store. */
export const driver: Driver<RaftServiceOptions, EtcdData, OpenEtcd> = {
  definition: ETCD,
  open: OpenEtcd.open,
};

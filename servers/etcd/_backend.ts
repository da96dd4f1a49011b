/** What the services share: the node, its state, and the way of a request through the log. */
import { randomBytes } from "node:crypto";
import { defined } from "../../_internal/defined.ts";
import { type Log, type LogEntry, logEntry } from "../../_internal/log.ts";
import { heapGuard } from "../../_internal/memory.ts";
import { type Clock, sleep, systemClock } from "../../_internal/time.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { GrpcError } from "../../rpc/grpc/mod.ts";
import type { EtcdApi } from "./_etcd_api.ts";
import type { ProposeOptions, RaftNode } from "../../raft/mod.ts";
import { RaftError } from "../../raft/internal.ts";
import { etcdError } from "./_errors.ts";
import { ROOT } from "./_auth_store.ts";
import { DurableState, MAX_DATABASE_MEMORY_BYTES } from "./_durable_state.ts";
import { StateFolder } from "./_state_folder.ts";
import { Latencies } from "./_latencies.ts";
import { Lessor } from "./_lessor.ts";
import { type AnyMessage, NO_SPACE } from "./_messages.ts";
import { type Outlet, ReadBudget } from "./_response_backlog.ts";
import { WatchHub } from "./_watch_hub.ts";
import { type Applied, EtcdState, takesSpace } from "./_state.ts";
import { DEFAULT_ETCD_LIMITS, type EtcdLimits, type EtcdMemberOptions } from "./member_options.ts";

const BACKLOG_PAUSE_MS = 10;

/** Who asks, and until when it matters. */
export interface Context {
  /** The user, where authentication is enabled. */
  readonly user: string | undefined;
  readonly signal: AbortSignal;
  /** Set for reads that came by gRPC. */
  readonly outlet?: Outlet | undefined;
}

/** The member itself as a caller. */
export const INTERNAL: Context = { user: ROOT, signal: new AbortController().signal };

export type Requests = AsyncIterable<AnyMessage> | Iterable<AnyMessage>;

/** A method with one response, or with a stream of them. */
export type Unary = (request: AnyMessage, context: Context) => AnyMessage | Promise<AnyMessage>;
export type Streaming = (
  requests: Requests,
  context: Context,
) => AsyncIterable<AnyMessage>;

/** The methods of a service, by the names that `rpc/protobuf` gives them. */
export interface ServiceMethods {
  unary: Record<string, Unary>;
  streaming?: Record<string, Streaming>;
}

/** A random id of 63 bits, which fits etcd's signed numbers. */
export function randomId(): bigint {
  return randomBytes(8).readBigUInt64BE() >> 1n | 1n;
}

function toEtcdError(error: unknown): unknown {
  if (!(error instanceof RaftError)) return error;
  switch (error.code) {
    case "no_leader":
      return etcdError("no leader");
    case "too_large":
      return etcdError("request is too large");
    case "closed":
    case "removed":
      return etcdError("server stopped");
    case "proposal_dropped":
    case "timeout":
      return etcdError("request timed out");
    case "outcome_unknown":
      return etcdError("request timed out, possibly due to previous leader failure");
    case "invalid_change":
      return etcdError("unhealthy cluster");
    default:
      return error;
  }
}

export class Backend {
  readonly api: EtcdApi;
  readonly options: EtcdMemberOptions;
  readonly clock: Clock;
  readonly limits: EtcdLimits;
  readonly electionMs: number;
  readonly state: EtcdState;
  /** Keeps the state on disk, where there is a data directory. */
  readonly durable: DurableState | undefined;
  readonly hub = new WatchHub();
  readonly reads = new ReadBudget();
  readonly latencies = new Latencies();
  readonly lessor: Lessor;
  readonly closing = new AbortController();
  /** Aborted and replaced when there has been no leader for a while. */
  leaderLost = new AbortController();
  leaderChanges = 0;
  node!: RaftNode<Applied>;

  constructor(api: EtcdApi, options: EtcdMemberOptions, membersChanged: () => void) {
    this.api = api;
    this.options = options;
    this.clock = options.clock ?? systemClock;
    this.lessor = new Lessor(this.clock);
    this.limits = { ...DEFAULT_ETCD_LIMITS, ...defined(options.limits ?? {}) };
    this.electionMs = options.electionMs ?? 150;
    this.state = new EtcdState(api, {
      changed: (change) => this.hub.changed(change, this.state.store),
      leaseStarted: (lease) => this.lessor.start(lease),
      leaseRevoked: (id) => this.lessor.delete(id),
      membersChanged,
      restored: (previousRevision) => {
        this.hub.restored(previousRevision);
        this.restartLeases();
      },
    }, this.clock);
    this.durable = options.dataDir === undefined ? undefined : new DurableState(this.state, api, {
      folder: new StateFolder(absolutePath(options.dataDir)),
      memoryBytes: Math.min(MAX_DATABASE_MEMORY_BYTES, Math.ceil(this.limits.quotaBytes / 2)),
      clock: this.clock,
      log: options.log as Log | undefined,
      commits: this.latencies.backendCommits,
    });
  }

  log(level: LogEntry["level"], message: string): void {
    this.options.log?.(logEntry(level, message, {}, this.clock));
  }

  /** Clients get an election timeout more, to find the new leader. */
  restartLeases(): void {
    this.lessor.restartAll(this.state.leases.values(), this.electionMs);
  }

  /** Users and roles protect nothing where a client can write to the log as a member. */
  checkPeersArePrivate(): void {
    if (this.options.isTransportExposed) {
      throw etcdError("with authentication, members need a peer secret or ports of their own");
    }
  }

  header(revision = this.state.store.revision): AnyMessage {
    const { clusterId, id, term } = this.node;
    return { clusterId, memberId: id, revision: BigInt(revision), raftTerm: BigInt(term) };
  }

  /** The cluster's alarms, and this member's while its disk is full: that one cannot be logged. */
  alarms(): { memberID: bigint; alarm: number }[] {
    const { id, diskError } = this.node;
    return [...this.state.alarms, ...(diskError ? [{ memberID: id, alarm: NO_SPACE }] : [])];
  }

  /** Refuses a request that has not begun. In a cluster that goes on, the error lets clients repeat it. */
  refuseIfStopped(): void {
    const { closing, node } = this;
    if (!closing.signal.aborted) return;
    const hasOtherLeader = (node.leader ?? node.id) !== node.id;
    throw hasOtherLeader ? etcdError("no leader") : closing.signal.reason;
  }

  /** Sends a request through the log, and gives the response with its header. */
  propose(kind: string, body: AnyMessage, context: Context): Promise<AnyMessage> {
    return this.#propose(kind, body, context, this.#bounds(context));
  }

  /** Proposes a decision that rests on this leader's clock: it must not reach a later leader. */
  proposeAsLeader(kind: string, body: AnyMessage): Promise<AnyMessage> {
    return this.#propose(kind, body, INTERNAL, { leaderTerm: this.node.term });
  }

  /** Only the wait for a leader is long enough to be worth the cost of a signal. */
  #bounds(context: Context): ProposeOptions {
    return this.node.leader === undefined ? { signal: context.signal } : {};
  }

  async #propose(
    kind: string,
    body: AnyMessage,
    context: Context,
    options: ProposeOptions,
  ): Promise<AnyMessage> {
    const { node, state, limits, closing } = this;
    const header = context.user === undefined ? undefined : { username: context.user };
    const data = this.api.InternalRaftRequest.encode({ header, [kind]: body }, { shared: true });
    if (data.length > limits.maxRequestBytes) throw etcdError("request is too large");
    while (this.durable?.isBacklogged && takesSpace(kind, body) && !closing.signal.aborted) {
      await sleep(BACKLOG_PAUSE_MS, { signal: closing.signal });
      // A client that has given up meanwhile must not find its write done later.
      context.signal.throwIfAborted();
    }
    this.refuseIfStopped();
    if (node.diskError !== undefined || !node.reserve(data.length)) {
      throw etcdError("mvcc: database space exceeded");
    }
    if (state.store.sizeBytes + data.length > limits.quotaBytes && takesSpace(kind, body)) {
      const alarm = { action: "ACTIVATE", memberID: node.id, alarm: NO_SPACE };
      if (!state.isFull) await this.propose("alarm", alarm, INTERNAL);
      throw etcdError("mvcc: database space exceeded");
    }
    // No alarm is raised: the heap may be full of the application's data, and only for a moment.
    if (takesSpace(kind, body) && heapGuard.excessBytes(data.length) > 0) {
      throw etcdError("mvcc: database space exceeded");
    }
    const { result } = await node.propose(data, { copy: false, ...options }).catch(throwWriteError);
    if (result.error !== undefined) throw result.error;
    result.response.header = this.header(result.revision);
    return result.response;
  }

  /** Waits until this member has all that was written before. */
  synchronize(context: Context): Promise<unknown> {
    return this.node.readIndex(this.#bounds(context)).catch(throwEtcdError);
  }

  /** Waits until this member is recent enough for a read; returns undefined where any state will do. */
  prepareRead(isSerializable: boolean, context: Context): Promise<unknown> | undefined {
    if (!isSerializable) return this.synchronize(context);
    const { maxStalenessMs } = this.options;
    if (maxStalenessMs === undefined) return undefined;
    return this.node.readIndex({ ...this.#bounds(context), maxStalenessMs }).catch(throwEtcdError);
  }
}

/** Rethrows an error of the node as the one that etcd's clients know. */
export function throwEtcdError(error: unknown): never {
  throw toEtcdError(error);
}

/**
 * Likewise for a write. A call's signal aborts with "no leader" even if its proposal has left, and
 * clients would send that write again.
 */
export function throwWriteError(error: unknown): never {
  if (error instanceof GrpcError && error.details === etcdError("no leader").details) {
    throw etcdError("request timed out, possibly due to previous leader failure");
  }
  throwEtcdError(error);
}

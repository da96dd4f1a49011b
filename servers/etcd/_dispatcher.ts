/** The way from a call, by gRPC or JSON, to the method that serves it. */
import { abortable } from "../../_internal/sync/abortable.ts";
import {
  GrpcError,
  GrpcServer,
  type ServerCall,
  type ServerInterceptor,
  status,
} from "../../rpc/grpc/mod.ts";
import type { ByteStream, ClientCertificate, Http2ServerStream } from "../../web/http2/mod.ts";
import { authService } from "./_auth_service.ts";
import { Authenticator, type Credentials } from "./_authenticator.ts";
import type { Backend, Context, ServiceMethods } from "./_backend.ts";
import { CallCounter } from "./_call_counter.ts";
import { clusterService } from "./_cluster_service.ts";
import { etcdError } from "./_errors.ts";
import { kvService } from "./_kv_service.ts";
import { leaseService } from "./_lease_service.ts";
import { electionService, lockService } from "./_lock_service.ts";
import { maintenanceService } from "./_maintenance_service.ts";
import type { AnyMessage } from "./_messages.ts";
import { type Outlet, ResponseBacklog } from "./_response_backlog.ts";
import { watchService } from "./_watch_service.ts";

/** The client of a call. Its properties are read only when they are needed, since they cost time. */
export interface Caller extends Credentials {
  /** Whether it would rather fail than wait on a member without a leader. */
  readonly requiresLeader: boolean;
  readonly signal: AbortSignal;
  readonly outlet?: Outlet | undefined;
}

type GrpcCall = ServerCall<AnyMessage, AnyMessage>;

/**
 * Methods that need no user, as in etcd: clients find the cluster before they log in, and keep
 * leases alive for longer than a token lasts.
 */
const PUBLIC_METHODS = new Set(["status", "memberList", "leaseKeepAlive"]);
/** The methods of `readOnlyUsers`. Their roles decide on the steps of a transaction. */
const READING_METHODS = new Set(["range", "txn", "watch"]);
const READ_PATHS = new Set(["/etcdserverpb.KV/Range", "/etcdserverpb.KV/Txn"]);
/** Methods that tell about a member itself, and so are served even if its disk is full. */
const LOCAL_METHODS = new Set(["status", "alarm", "memberList", "hash", "hashKV", "defragment"]);
/** The one error at which etcd's Go client sends a write again, to its next endpoint. The text must be exact. */
const TRY_ANOTHER_MEMBER = "there is no connection available";
/** A request this much over the limit still gets etcd's error rather than gRPC's. */
const GRPC_OVERHEAD_BYTES = 512 * 1024;

export function commonNameOf(certificate: ClientCertificate | undefined): string | undefined {
  return /^CN=(.+)$/m.exec(certificate?.subject ?? "")?.[1];
}

class GrpcCaller implements Caller {
  readonly #call: GrpcCall;
  readonly #outlets: WeakMap<object, Outlet>;

  constructor(call: GrpcCall, outlets: WeakMap<object, Outlet>) {
    this.#call = call;
    this.#outlets = outlets;
  }
  get outlet(): Outlet | undefined {
    return this.#outlets.get(this.#call);
  }
  get token(): string | undefined {
    const { metadata } = this.#call;
    return (metadata.get("token")[0] ?? metadata.get("authorization")[0])?.toString();
  }
  get commonName(): string | undefined {
    return commonNameOf(this.#call.getAuthContext().sslPeerCertificate);
  }
  get requiresLeader(): boolean {
    return this.#call.metadata.get("hasleader")[0] === "true";
  }
  get signal(): AbortSignal {
    return this.#call.signal;
  }
}

class CallContext implements Context {
  readonly user: string | undefined;
  readonly #caller: Caller;
  readonly #backend: Backend;
  #signal: AbortSignal | undefined;

  constructor(user: string | undefined, caller: Caller, backend: Backend) {
    this.user = user;
    this.#caller = caller;
    this.#backend = backend;
  }

  get outlet(): Outlet | undefined {
    return this.#caller.outlet;
  }

  get signal(): AbortSignal {
    const { closing, leaderLost } = this.#backend;
    return this.#signal ??= AbortSignal.any([
      this.#caller.signal,
      closing.signal,
      ...(this.#caller.requiresLeader ? [leaderLost.signal] : []),
    ]);
  }
}

export class Dispatcher {
  readonly services: ReadonlyMap<string, ServiceMethods>;
  readonly authenticator: Authenticator;
  readonly calls = new CallCounter();
  readonly grpc: GrpcServer;
  readonly #backend: Backend;
  readonly #backlogs = new WeakMap<ByteStream, ResponseBacklog>();
  readonly #outlets = new WeakMap<object, Outlet>();
  /** Set while `onStream()` hands over a read. A call does not show its stream, but is intercepted at once. */
  #arriving: Outlet | undefined;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.authenticator = new Authenticator(backend);
    this.services = new Map([
      ["KV", kvService(backend)],
      ["Watch", watchService(backend)],
      ["Lease", leaseService(backend)],
      ["Cluster", clusterService(backend)],
      ["Maintenance", maintenanceService(backend)],
      ["Auth", authService(backend, this.authenticator)],
      ["Lock", lockService(backend)],
      ["Election", electionService(backend)],
    ]);
    const first: ServerInterceptor = (call, next) => {
      if (this.#arriving !== undefined) this.#outlets.set(call, this.#arriving);
      return this.calls.interceptor(call, next);
    };
    const { tracer } = backend.options;
    this.grpc = new GrpcServer({
      clock: backend.clock,
      ...(tracer && { tracer }),
      interceptors: [
        first,
        ...backend.options.interceptors?.map((one) => this.#discreet(one)) ?? [],
      ],
      limits: {
        receiveMessageBytes: backend.limits.maxRequestBytes + GRPC_OVERHEAD_BYTES,
        sendMessageBytes: 2 ** 31 - 1,
      },
    });
    for (const [name, methods] of this.services) {
      this.grpc.add(backend.api[name], this.#grpcHandlers(methods));
    }
  }

  /** Keeps the message of an interceptor's own failure from the client. A `GrpcError` is meant for it. */
  #discreet(interceptor: ServerInterceptor): ServerInterceptor {
    return async (call, next) => {
      try {
        await interceptor(call, next);
      } catch (error) {
        if (error instanceof GrpcError) throw error;
        this.#backend.log("error", `an interceptor has failed: ${error}`);
        throw etcdError("internal error");
      }
    };
  }

  /** Serves an HTTP/2 stream if it is a gRPC call, and tells whether it was. */
  onStream(stream: Http2ServerStream, connection: ByteStream): boolean {
    if (READ_PATHS.has(stream.request.path)) {
      let backlog = this.#backlogs.get(connection);
      if (backlog === undefined) {
        this.#backlogs.set(connection, backlog = new ResponseBacklog(this.#backend.reads));
      }
      this.#arriving = { stream, backlog };
    }
    const isServed = this.grpc.onStream(stream, connection);
    this.#arriving = undefined;
    return isServed;
  }

  /** Admits a call, or throws etcd's error. */
  admit(method: string, caller: Caller): Context | Promise<Context> {
    const backend = this.#backend;
    backend.refuseIfStopped();
    if (backend.node.leader === undefined && caller.requiresLeader) throw etcdError("no leader");
    if (!this.authenticator.isActive || method === "authenticate") {
      return new CallContext(undefined, caller, backend);
    }
    return this.authenticator.identify(caller, PUBLIC_METHODS.has(method))
      .then((user) => {
        const isReadOnly = user !== undefined &&
          backend.options.auth?.readOnlyUsers?.includes(user);
        if (isReadOnly && !READING_METHODS.has(method)) throw etcdError("permission denied");
        return new CallContext(user, caller, backend);
      });
  }

  /**
   * Whether a call of etcd's Go client has reached a full disk in a cluster that goes on. That client would
   * give up at "database space exceeded", which other clients get.
   */
  #shouldGoElsewhere(method: string, call: GrpcCall): boolean {
    const { node } = this.#backend;
    return node.diskError !== undefined && (node.leader ?? node.id) !== node.id &&
      !LOCAL_METHODS.has(method) && !call.request.serializable &&
      call.metadata.get("client-api-version").length > 0;
  }

  #grpcHandlers({ unary, streaming = {} }: ServiceMethods): Record<string, AnyMessage> {
    const handlers: Record<string, (call: GrpcCall) => unknown> = {};
    const admit = (name: string, call: GrpcCall) =>
      this.admit(name, new GrpcCaller(call, this.#outlets));
    for (const [name, run] of Object.entries(unary)) {
      handlers[name] = (call) => {
        if (this.#shouldGoElsewhere(name, call)) {
          throw new GrpcError(status.UNAVAILABLE, TRY_ANOTHER_MEMBER);
        }
        const context = admit(name, call);
        return context instanceof Promise
          ? context.then((admitted) => run(call.request, admitted))
          : run(call.request, context);
      };
    }
    for (const [name, run] of Object.entries(streaming)) {
      handlers[name] = async function* (call) {
        const context = await admit(name, call);
        yield* run(
          call.request === undefined ? untilAborted(call, context.signal) : [call.request],
          context,
        );
      };
    }
    return handlers;
  }
}

/** Stops waiting for a client's next request when the signal is aborted, and throws its reason. */
async function* untilAborted<T>(
  requests: AsyncIterable<T>,
  signal: AbortSignal,
): AsyncGenerator<T> {
  const iterator = requests[Symbol.asyncIterator]();
  for (;;) {
    signal.throwIfAborted();
    const { done, value } = await abortable(iterator.next(), signal);
    if (done) return;
    yield value;
  }
}

/**
 * How the parts of a node see each other: `cluster/` provides a {@linkcode Member}, `host/` a {@linkcode Host} and
 * `mesh/` a {@linkcode Mesh}. None of them reads the cluster's state: the node tells them what to do.
 */
import type { EtcdClient } from "../../servers/etcd/client.ts";
import type { Artifact, Networks, PublishedPort, ReleaseSettings, Secret, Source } from "./spec.ts";

export type Driver = "process" | "container";
/** A TCP port of an application, or a UDP port. */
export type Target = number | `${number}/udp`;
/** Files of a release on the caller's machine: a source, or one file or folder for a mount. */
export type Files = (Source | { kind: "mount"; path: string }) & {
  /** The paths of files to leave out. */
  secretFiles?: readonly string[];
};
export type Handler = (request: Request) => Response | Promise<Response>;

/** The addresses of a node as others dial them, each `host:port`. */
export interface NodeAddresses {
  /** The API, which also takes calls between nodes. */
  api: string;
  /** Where other proxies hand over traffic for this node's replicas. */
  mesh: string;
  /** The proxy. */
  http: string;
  dns: string;
}

/** Calls between nodes, over mutual TLS. */
export interface Peers {
  /** This node's name. */
  readonly name: string;
  /** Returns the other nodes that are alive. */
  others(): string[];
  /** Calls what a node, or this one, has registered with `handle()`. */
  fetch(node: string, path: string, init?: RequestInit): Promise<Response>;
  /** Serves the paths below a prefix such as `/logs/`, to nodes only. */
  handle(prefix: string, handler: Handler): void;
}

/** A node's identity, its connection to etcd, and its API port. */
export interface Member extends AsyncDisposable {
  readonly name: string;
  readonly folder: string;
  /** The address at which other nodes reach this machine. */
  readonly host: string;
  readonly etcd: EtcdClient;
  /** The prefix of this cluster's keys. `cluster/` keeps its own below `members/` there. */
  readonly prefix: string;
  /** This node's certificate and key and the cluster's authority, as PEM. */
  readonly tls: { cert: string; key: string; ca: string };
  /** 32 bytes that all nodes share and etcd never sees, for secrets. */
  readonly secretKey: Uint8Array;
  /** Variables with which a replica reads, and only reads, the registrations in etcd. */
  readonly discoveryEnv: Readonly<Record<string, string>>;
  /** Like {@linkcode Peers.fetch}, to a node's API address. */
  fetch(node: string, address: string, path: string, init?: RequestInit): Promise<Response>;
  handle: Peers["handle"];
  /** Whether a certificate of the cluster's authority, by its common name, is of a node that has not been removed. */
  isNode(commonName: string): boolean;
  /** Returns the error for a folder that was deleted or replaced under the node, which must then write nothing. */
  vanished(): Error | undefined;
  /** Takes a node out of etcd's members and refuses its certificate from then on. */
  remove(node: string): Promise<void>;
}

/** A replica or a job as its node runs it. It never changes: a new release is a new ID. */
export interface Assignment {
  /** Unique in the cluster's life; safe as a file name. */
  id: string;
  /** Such as `myapp-2`, for `INSTANCE` and the logs. Two replicas share it during an update. */
  name: string;
  app: string;
  release: number;
  artifact: Artifact;
  /** The `name` of each volume is already that of this replica's own. */
  settings: ReleaseSettings;
  secrets: Secret[];
  /** The volumes that have data. If the folder of one is missing, the replica does not start. */
  madeVolumes?: string[];
  /** A job runs at most once, even across restarts of the node, and has no ports and no health check. */
  isJob: boolean;
  /** Whether its status has the ports that it listens on without having declared them. */
  findsPorts?: boolean;
  /** The default of `health.startPeriodMs`. */
  timeoutMs: number;
}

/** One port of a running replica. */
export interface Listener {
  /** The port as the release names it. */
  target: number;
  /** The `host:port` at which its own node dials it. */
  local: string;
  /** The port on the node's address, for DNS and resolvers. */
  port: number;
  /** Where it listens if other machines must not reach it. Then `port` is the mesh's, which admits only the cluster. */
  inner?: { host: string; port: number };
}

/** The ports on which a container was seen to listen, beside those of its listeners. */
export interface FoundPorts {
  /** The container's address, which only its own node dials. */
  address: string;
  targets: Target[];
}

/** A node's word on a replica. */
export interface ReplicaStatus {
  /** `backoff`: it has ended and will be restarted. `exited`: nothing of it runs, or will run again. */
  state: "starting" | "ready" | "backoff" | "exited";
  /** The main port first. */
  listeners: Listener[];
  found?: FoundPorts;
  /** How often it has crashed, failed to start, or been ended as unhealthy. */
  failures: number;
  exitCode?: number;
  /** Why it last ended, or why it is not ready: "exited with code 3", "GET /health returned 500". */
  reason?: string;
  /** The limits that the driver can't enforce, as sentences. */
  warnings?: string[];
}

/** The usage of a replica at the moment, with its children. */
export interface Usage {
  id: string;
  /** The average of the last seconds, in cores. */
  cpus: number;
  memoryBytes: number;
}

export interface LogQuery {
  app: string;
  /** One replica or job, by its ID. */
  id?: string;
  /** The replicas of one name, such as `myapp-2`. */
  name?: string;
  /** How many of the last lines to begin with. */
  tail: number;
  sinceMs?: number;
  follow: boolean;
}

/** A line of a replica's output. */
export interface ReplicaLine {
  /** Epoch milliseconds. */
  timeMs: number;
  /** The replica's name. */
  replica: string;
  /** The line, without its end. */
  text: string;
}

/** The network of a node's containers. */
export interface ContainerNetwork {
  /** The node's address as containers see it. They ask port 53 there for names. */
  gateway: string;
  /** The subnet, such as `172.18.0.0/16`. */
  range: string;
  /** Where replicas' ports are published, if that is not the node's own address. */
  readonly replicaHost?: string | undefined;
  /**
   * Gives the node one more address that containers reach, always the same for one application. When none is left, it
   * takes that of a name which is not among the `present` applications.
   */
  addressFor(app: string, present: readonly string[]): Promise<string>;
}

/** Runs replicas on one machine, and keeps their files, volumes and logs. */
export interface Host {
  /** Undefined with the process driver. */
  readonly network: ContainerNetwork | undefined;
  /** The replicas that it knows, with those adopted from an earlier run. `onChange` of its options announces changes. */
  readonly statuses: ReadonlyMap<string, ReplicaStatus>;
  /** Keeps a replica running, with health checks and restarts. For an ID that it knows, it only supplies the assignment. */
  run(assignment: Assignment): void;
  /** Sends SIGTERM, then SIGKILL; the status becomes `exited`, also for an unknown ID, once its last lines are stored. */
  stop(id: string): void;
  /** Drops an exited replica and its files, but not its volumes or logs. */
  forget(id: string): void;
  usage(): Promise<Usage[]>;
  /** Returns the application of the container that has an address, even if that is just starting. */
  appAt(address: string): Promise<string | undefined>;
  /** Stores an archive that `pack()` has made, flushed to disk. */
  receive(
    kind: Artifact["kind"],
    name: string,
    archive: AsyncIterable<Uint8Array>,
  ): Promise<Artifact>;
  /** Stores a source that is on this machine, or an image that it has or pulls. */
  store(source: Files, progress: (line: string) => void, signal: AbortSignal): Promise<Artifact>;
  /** Builds an image from a folder that was received. */
  build(
    context: Artifact,
    options: Omit<Source & { kind: "build" }, "kind" | "path">,
    progress: (line: string) => void,
    signal: AbortSignal,
  ): Promise<Artifact>;
  /** Makes sure that a node, or this one, has an artifact, which it gets from any node that does. */
  copyTo(node: string, artifact: Artifact): Promise<void>;
  /** Reads the archive of an artifact that this node has. */
  read(artifact: Artifact): ReadableStream<Uint8Array>;
  /** Deletes the artifacts that are not listed, not in use and not recent. */
  prune(digests: ReadonlySet<string>): Promise<void>;
  /** Merges the lines of all nodes by time. A node that does not respond is reported to `warn`. */
  logs(
    query: LogQuery,
    signal: AbortSignal,
    warn: (text: string) => void,
  ): AsyncIterable<ReplicaLine>;
  /** Records the CPU profile of a Deno replica on any node, in pprof's format. */
  profile(node: string, id: string, durationMs: number, signal: AbortSignal): Promise<Uint8Array>;
  /** Whether this node has a volume's folder. */
  hasVolume(name: string): boolean;
  /** Deletes a volume, on any node. */
  removeVolume(node: string, name: string): Promise<void>;
  /** The size of artifacts, volumes and logs; it may be a minute old. */
  storageBytes(): Promise<number>;
  /** Ends its own work, and leaves the replicas running for the next start, stops them gracefully, or kills them. */
  close(replicas: "leave" | "stop" | "kill"): Promise<void>;
}

/** A replica that gets traffic. */
export interface Endpoint {
  id: string;
  name: string;
  node: string;
  /** The node's `host`, and the address of its mesh. */
  host: string;
  mesh: string;
  listeners: Listener[];
  found?: FoundPorts;
}

/** An application as proxies see it. */
export interface Route {
  app: string;
  domains: string[];
  /** The main port, then the other targets. A worker has none. */
  targets: number[];
  ports: PublishedPort[];
  udpPorts?: PublishedPort[] | undefined;
  project?: string | undefined;
  networks?: Networks | undefined;
  /** Whether other machines reach it as `NAME.local`, whatever its domains and ports. */
  isPublic?: boolean;
  endpoints: Endpoint[];
}

/** A node's proxy, forwarded ports and DNS server. */
export interface Mesh extends AsyncDisposable {
  readonly addresses: Omit<NodeAddresses, "api">;
  /**
   * Replaces all routes; from its return on, no new request or retry picks another endpoint. `local` lists this
   * node's replicas that other proxies may still send to, which includes those that are being drained. `hosts` has the
   * addresses of all nodes.
   */
  update(routes: readonly Route[], local: readonly Endpoint[], hosts?: readonly string[]): void;
  /** Resolves when no request or connection through this node is at a replica, which must be in no route. */
  idle(id: string, signal: AbortSignal): Promise<void>;
  /** Returns `NAME_URL` for each application that one reaches, or for all. The URLs stay valid across restarts of the node. */
  variables(app?: string): Promise<Record<string, string>>;
  /** The average number of requests in flight that entered here, by application, over the last second or two. */
  inFlight(): Record<string, number>;
  /** Ports that could not be opened and certificates that could not be had, as sentences. */
  problems(): string[];
}

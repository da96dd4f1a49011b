/** The operations of a cluster, which a node and a remote client both offer, and their reports. */
import type { ReplicaLine } from "./contract.ts";
import type { Artifact, Autoscaling, ReleaseSettings, SourcedDeployment } from "./spec.ts";

/** Options of an operation that takes time. */
export interface ProgressOptions {
  /** Receives each step as a line for people to read. If it throws, the call rejects; a promise that it returns is ignored. */
  progress?: (line: string) => void;
  /** Ends the waiting. A change that has begun goes on. */
  signal?: AbortSignal;
}

/** A machine of the cluster. */
export interface NodeReport {
  /** Its name. */
  name: string;
  /** `lost` after the node timeout, `draining` after `drain()`. */
  state: "healthy" | "draining" | "lost";
  /** How it runs replicas. */
  driver: "process" | "container";
  /** The URL of its proxy. */
  url: string;
  /** The `host:port` of its API. */
  api: string;
  /** The `host:port` of its DNS server. */
  dns: string;
  /** Whether it runs the controller. */
  isLeader: boolean;
  /** The labels that constraints test. */
  labels: Record<string, string>;
  /** The replicas that are placed on it. */
  replicas: number;
  /** The memory that it offers. */
  memoryBytes: number;
  /** The memory that its replicas have reserved. */
  reservedMemoryBytes: number;
  /** The cores that it offers. */
  cpus: number;
  /** The cores that its replicas have reserved. */
  reservedCpus: number;
  /** The size of its releases, volumes and logs. */
  storageBytes: number;
  /** Ports that it could not open, and the like. */
  problems: string[];
}

/** A replica or a job. */
export interface ReplicaReport {
  /** Such as `myapp-2`. */
  name: string;
  /** Its release. */
  release: number;
  /** Its node; empty while it waits for one. */
  node: string;
  /** Only a `ready` replica gets requests. */
  state: "waiting" | "starting" | "ready" | "backoff" | "stopping" | "exited" | "lost";
  /** The `host:port` of its main port, if it has one. Unless it is `public`, only its own machine reaches that. */
  address: string;
  /** How often it has crashed or been unhealthy. */
  failures: number;
  /** Why it waits, is not ready, or last ended. */
  reason: string;
}

/** An application. */
export interface AppReport {
  /** Its name. */
  name: string;
  /** The project that it belongs to, if any. */
  project?: string;
  /** The release that should run; 0 if the first one has failed. */
  release: number;
  /** Whether an update or a rollback is under way. */
  isUpdating: boolean;
  /** The number of replicas that should run. */
  wanted: number;
  /** The number of them that are ready. */
  ready: number;
  /** Its autoscaling, if it has any. */
  autoscaling?: Autoscaling;
  /** The host names at which proxies serve it. */
  domains: string[];
  /** Its replicas, by number. */
  replicas: ReplicaReport[];
}

/** A volume. */
export interface VolumeReport {
  /** Its name; that of a second replica ends in `.2`. */
  name: string;
  /** The node that has it. */
  node: string;
  /** The replica that uses it, if any. */
  replica: string;
}

/** The state of a cluster. */
export interface StatusReport {
  /** Its machines. */
  nodes: NodeReport[];
  /** Its applications. */
  apps: AppReport[];
  /** Its volumes, with those of removed applications. */
  volumes: VolumeReport[];
  /** Whether the node that responded has lost touch with etcd, so that the report may be old. */
  isStale: boolean;
}

/** A release. It has the names of its secrets, never their values. */
export interface ReleaseReport {
  /** Counts from 1 for each application. */
  number: number;
  /** The hash of its files, settings and encrypted secrets. */
  digest: string;
  /** Epoch milliseconds. */
  createdMs: number;
  /** Where it comes from. */
  note: string;
  /** `current` is the one that should run. */
  state: "current" | "deploying" | "replaced" | "failed";
  /** Why it failed. */
  reason: string;
  /** Its files. */
  artifact: Artifact;
  /** Its settings. */
  settings: ReleaseSettings;
  /** Its secrets. */
  secrets: { name: string; target?: string }[];
}

/** Something that happened, with its reason. */
export interface PlatformEvent {
  /** Epoch milliseconds. */
  timeMs: number;
  /** The application; empty for an event of a node. */
  app: string;
  /** The replica, application or node. */
  subject: string;
  /** A word for programs, such as `placed`, `ready`, `crashed`, `rolled_back` or `lost`. */
  kind: string;
  /** What happened and why. */
  message: string;
}

/** The traffic and usage of an application on all nodes, over the last seconds. */
export interface AppMetrics {
  /** Its name. */
  name: string;
  /** The number of replicas that should run. */
  wanted: number;
  /** The number of them that are ready. */
  ready: number;
  /** Requests a second. */
  requestsPerSecond: number;
  /** Responses a second with a status of 500 or above. */
  errorsPerSecond: number;
  /** The median time to the end of a response. */
  p50Ms: number;
  /** The 99th percentile of that time. */
  p99Ms: number;
  /** The average replica's use of one core. */
  cpuPercent: number;
  /** The average replica's memory. */
  memoryBytes: number;
}

/** Options of {@linkcode PlatformApi.logs}. */
export interface LogOptions {
  /** How many of the last lines to begin with. [default: 100] */
  tail?: number;
  /** Leaves out lines before this time, in epoch milliseconds. */
  sinceMs?: number;
  /** Whether to wait for new lines. */
  follow?: boolean;
  /** Ends the lines. */
  signal?: AbortSignal;
  /** Receives a line about each node that does not respond. */
  progress?: (line: string) => void;
}

/** The operations of a cluster. They throw a `PlatformError`. */
export interface PlatformApi {
  /**
   * Deploys applications and waits until their replicas are ready. A mistake in any of them changes nothing. A
   * release that fails is rolled back, and the error has its last lines. With `dryRun`, `progress` gets the difference.
   */
  deploy(
    deployments: readonly SourcedDeployment[],
    options?: ProgressOptions & { dryRun?: boolean },
  ): Promise<void>;
  /** Sets the number of replicas, which ends autoscaling, and waits for them. */
  scale(name: string, replicas: number, options?: ProgressOptions): Promise<void>;
  /** Deploys an earlier release again: by default the last one before the current that did not fail. */
  rollback(name: string, options?: ProgressOptions & { release?: number }): Promise<void>;
  /** Replaces every replica, as an update does. */
  restart(name: string, options?: ProgressOptions): Promise<void>;
  /** Stops an application and forgets its releases. Its volumes stay. */
  remove(name: string, options?: ProgressOptions): Promise<void>;
  /**
   * Runs a command once with the current release, gives its output to `progress`, and returns its exit code.
   *
   * @throws {PlatformError} `too_large` instead of 0 if some output was dropped for the limits of logs.
   */
  run(name: string, command: readonly string[], options?: ProgressOptions): Promise<number>;
  /** Moves a node's replicas to others and places none there, or with `undo` opens it again. */
  drain(node: string, options?: ProgressOptions & { undo?: boolean }): Promise<void>;
  /** Kills a node with its replicas, and waits until the others have taken over. */
  failNode(node: string, options?: ProgressOptions): Promise<void>;
  /** Takes a lost or drained node out of the cluster for good. Replicas that need its volumes wait for a copy, or for `removeVolume()`. */
  removeNode(node: string): Promise<void>;
  /** Deletes a volume that no application uses, or gives up one whose node has left the cluster. */
  removeVolume(name: string): Promise<void>;
  /** Reports nodes, applications and volumes. */
  status(): Promise<StatusReport>;
  /** Lists an application's releases, the newest first. */
  releases(name: string): Promise<ReleaseReport[]>;
  /** Lists the events of the cluster or of one application, the oldest first. */
  events(name?: string): Promise<PlatformEvent[]>;
  /** Reports traffic and usage of all applications or of one. */
  metrics(name?: string): Promise<AppMetrics[]>;
  /** Merges the output of an application, or of one replica such as `myapp-2`, from all nodes. */
  logs(name: string, options?: LogOptions): AsyncIterable<ReplicaLine>;
  /** Records the CPU profile of a Deno replica, in pprof's format. */
  profile(
    replica: string,
    options?: { durationMs?: number; signal?: AbortSignal },
  ): Promise<Uint8Array>;
}

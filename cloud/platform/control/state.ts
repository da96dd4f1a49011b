/**
 * The state of a cluster, format 1: JSON values in etcd, at `<prefix><table>/<name>`.
 *
 * | table      | name          | written by                                          |
 * | ---------- | ------------- | --------------------------------------------------- |
 * | `cluster`  | none          | the first node; again by each request to the API    |
 * | `turn`     | none          | each transaction of the controller                  |
 * | `leader`   | lease         | etcd's election; the value is the candidate's name  |
 * | `nodes`    | node          | its node; the controller marks it as lost           |
 * | `beats`    | node          | its node, every second                              |
 * | `reports`  | node          | its node                                            |
 * | `apps`     | application   | the API and the controller                          |
 * | `releases` | `APP/NUMBER`  | the API; the controller adds a failure              |
 * | `replicas` | ID            | the controller; the API adds jobs                   |
 * | `status`   | replica's ID  | its node                                            |
 * | `volumes`  | volume        | the controller and its node                         |
 * | `events`   | sorts by time | all                                                 |
 */
import type { PlatformEvent } from "../api.ts";
import type { Driver, NodeAddresses, ReplicaStatus } from "../contract.ts";
import type { Artifact, Autoscaling, Networks, ReleaseSettings } from "../spec.ts";

export const STATE_FORMAT = 1;
export const NODE_LEVEL = 2;
const MAX_OPERATIONS = 120;

export interface ClusterRecord {
  format: number;
  nodeTimeoutMs: number;
}

export interface Resources {
  memoryBytes: number;
  cpus: number;
}

export interface NodeRecord extends Resources {
  name: string;
  driver: Driver;
  host: string;
  addresses: NodeAddresses;
  labels: Record<string, string>;
  /**
   * 2 if it knows networks, mounts and the settings of containers. If it is absent, the level is 1.
   */
  level?: number;
  isDraining: boolean;
  isLost: boolean;
}

export interface Beat {
  /** Requests in flight, by autoscaled application. */
  inFlight: Record<string, number>;
  /** Cores in use, by replica of an autoscaled application. */
  cpus: Record<string, number>;
  storageBytes: number;
  /** Whether its disk has no room for another replica. */
  isFull?: boolean;
  problems: string[];
}

/** The release and the count that an application should run. */
export interface Goal {
  /** 0 for none. */
  release: number;
  wanted: number;
  autoscaling?: Autoscaling | undefined;
}

export interface App extends Goal {
  name: string;
  lastRelease: number;
  /** An update that may still be rolled back. `before` is there until that command has succeeded. */
  rollout?: { previous: Goal; before?: string[] | undefined } | undefined;
  isRemoved?: boolean;
}

export interface SealedSecret {
  name: string;
  target?: string;
  sealed: string;
}

export interface Release {
  app: string;
  number: number;
  digest: string;
  createdMs: number;
  note: string;
  /** The request that made it, which can then be repeated safely. */
  request: string;
  artifact: Artifact;
  settings: ReleaseSettings;
  secrets: SealedSecret[];
  timeoutMs: number;
  settleMs?: number | undefined;
  monitorMs?: number | undefined;
  /** Empty for none. A stored release may lack it. */
  project?: string | undefined;
  /** Like the project, they change without an update. */
  networks?: Networks | undefined;
  failure?: { reason: string; replica: string } | undefined;
}

/** A phase only ever moves to the right. Only `serving` gets requests. */
export type Phase = "starting" | "serving" | "draining" | "stopping";

export interface Replica extends Resources {
  id: string;
  app: string;
  /** The number in its name; 0 for a job. */
  slot: number;
  /** Higher than that of the replicas that its slot had when it was made. */
  serial: number;
  release: number;
  /** Empty until it is placed, and then never changed. */
  node: string;
  phase: Phase;
  volumes: string[];
  /** Why it has no node. */
  waitsFor?: string | undefined;
  job?: { kind: "run" | "before"; command: string[] };
}

/** It outlives its application and its node: only `volume remove` deletes it. */
export interface Volume {
  node: string;
  /** Whether its folder has been seen, after which no node makes an empty one. */
  isMade?: boolean;
  project?: string;
}

interface Tables {
  cluster: ClusterRecord;
  turn: true;
  leader: string;
  nodes: NodeRecord;
  beats: Beat;
  /** The draining replicas at which the node's proxy has no requests any more. */
  reports: { idle: string[] };
  apps: App;
  releases: Release;
  replicas: Replica;
  status: ReplicaStatus;
  volumes: Volume;
  events: PlatformEvent;
}

/** A write, or without a value a deletion. */
export interface Change {
  key: string;
  value?: unknown;
}

/** Changes that are made together. A list of actions may be cut off after any of them. */
export interface Action {
  changes: Change[];
  event?: Omit<PlatformEvent, "timeMs">;
}

/** Changes that are made only if each guard's key was last written at that revision, or for 0 is absent. */
export interface Transaction {
  guards: [key: string, revision: number][];
  changes: Change[];
}

export function put<Table extends keyof Tables>(
  table: Table,
  name: string,
  value: Tables[Table],
): Change {
  return { key: name ? `${table}/${name}` : table, value };
}

export function drop(table: keyof Tables, name: string): Change {
  return { key: `${table}/${name}` };
}

/** Returns the program's files and those of the mounts. */
export function artifactsOf(
  { artifact, settings }: { artifact?: Artifact; settings: Pick<ReleaseSettings, "mounts"> },
): Artifact[] {
  return [artifact, ...settings.mounts?.map((mount) => mount.artifact) ?? []]
    .filter((one) => one !== undefined);
}

/** Returns the ports that a replica serves, the main one first. */
export function targetsOf(replica: { isJob?: boolean; settings: ReleaseSettings }): number[] {
  const { worker, port, expose, ports } = replica.settings;
  if (replica.isJob || worker) return [];
  return [...new Set([port, ...expose, ...ports.map(({ target }) => target)])];
}

export function nameOf({ app, slot, job }: Replica): string {
  return `${app}-${job?.kind ?? slot}`;
}

export function isLeaving({ phase }: Replica): boolean {
  return phase === "draining" || phase === "stopping";
}

/** A copy of the state at one revision. Its values are replaced, never changed. */
export class State {
  readonly cluster = new Map<string, Tables["cluster"]>();
  readonly turn = new Map<string, Tables["turn"]>();
  readonly leader = new Map<string, Tables["leader"]>();
  readonly nodes = new Map<string, Tables["nodes"]>();
  readonly beats = new Map<string, Tables["beats"]>();
  readonly reports = new Map<string, Tables["reports"]>();
  readonly apps = new Map<string, Tables["apps"]>();
  readonly releases = new Map<string, Tables["releases"]>();
  readonly replicas = new Map<string, Tables["replicas"]>();
  readonly status = new Map<string, Tables["status"]>();
  readonly volumes = new Map<string, Tables["volumes"]>();
  readonly events = new Map<string, Tables["events"]>();
  readonly #revisions = new Map<string, number>();
  revision = 0;
  /** The revision of the last change that was more than a heartbeat or an event. */
  shapeRevision = 0;

  /** Whether a key belongs to a table. Other parts of a node keep theirs under the same prefix. */
  static holds(key: string): boolean {
    return Reflect.get(EMPTY, key.split("/", 1)[0]!) instanceof Map;
  }

  apply({ key, value }: Change, revision: number): void {
    const slash = key.indexOf("/"), table = slash < 0 ? key : key.slice(0, slash);
    const rows: unknown = Reflect.get(this, table), name = key.slice(table.length + 1);
    if (value === undefined) this.#revisions.delete(key);
    else this.#revisions.set(key, revision);
    this.revision = Math.max(this.revision, revision);
    if (!(rows instanceof Map)) return;
    if (value === undefined) rows.delete(name);
    else rows.set(name, value);
    if (table !== "beats" && table !== "events") this.shapeRevision = this.revision;
  }

  revisionOf(key: string): number {
    return this.#revisions.get(key) ?? 0;
  }

  release(app: string, number: number): Release | undefined {
    return this.releases.get(`${app}/${number}`);
  }

  /** Returns an application's releases, the newest first. */
  releasesOf(app: string): Release[] {
    return [...this.releases.values()].filter((release) => release.app === app)
      .sort((a, b) => b.number - a.number);
  }

  replicasOf(app: string): Replica[] {
    return [...this.replicas.values()].filter((replica) => replica.app === app);
  }

  /** Whether a replica is on a node that responds. */
  isReachable(replica: Replica): boolean {
    return this.nodes.get(replica.node)?.isLost === false;
  }

  /** Whether a replica gets requests. */
  isServing(replica: Replica): boolean {
    return replica.phase === "serving" && this.isReachable(replica) &&
      this.status.get(replica.id)?.state === "ready";
  }

  /** Whether a replica has ended for good, as its restart policy allows. */
  isFinished(replica: Replica): boolean {
    const status = this.status.get(replica.id);
    if (status?.state !== "exited") return false;
    const restart = this.release(replica.app, replica.release)?.settings.restart;
    return restart === "no" || restart === "on-failure" && status.exitCode === 0;
  }

  /** Returns the node that runs the controller: the oldest candidate. */
  controller(): string | undefined {
    const age = ([lease]: [string, string]) => this.revisionOf(`leader/${lease}`);
    return [...this.leader].sort((a, b) => age(a) - age(b))[0]?.[1];
  }

  /** Returns the changes that end the candidacies of a node that is known to be dead. */
  unseat(node: string): Change[] {
    return [...this.leader].filter(([, name]) => name === node).map(([lease]) =>
      drop("leader", lease)
    );
  }

  /** Turns actions into a transaction that fails if any key that they write has changed since this revision. */
  transaction(actions: readonly Action[], writer: string, nowMs: number): Transaction {
    const changes = actions.flatMap((action) => action.changes);
    const guards = changes.map(({ key }): [string, number] => [key, this.revisionOf(key)]);
    for (const [index, { event }] of actions.entries()) {
      if (!event) continue;
      const order = String(this.revision * 1_000 + index).padStart(16, "0");
      changes.push(put("events", `${order}-${writer}`, { timeMs: nowMs, ...event }));
    }
    return { guards, changes };
  }
}

const EMPTY = new State();

/** Returns the first actions that fit one transaction of etcd, whose default limit is 128 operations. */
export function batch(actions: readonly Action[]): Action[] {
  let operations = 0;
  const end = actions.findIndex(({ changes }) =>
    (operations += changes.length + 1) > MAX_OPERATIONS
  );
  return actions.slice(0, end < 0 ? undefined : Math.max(1, end));
}

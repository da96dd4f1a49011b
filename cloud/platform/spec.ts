/** The settings of an application: what users ask for, and what a release holds. */

/** The files of a release: a tar archive that nodes pass to each other by digest. */
export interface Artifact {
  /** A program's folder, a bare root file system, or an image as `docker save` writes it. */
  kind: "folder" | "rootfs" | "image";
  /** `sha256:` and the archive's hash. The same files give the same digest. */
  digest: string;
  /** The size of the archive. */
  sizeBytes: number;
  /** The image's name or the folder's, for people to read. */
  name: string;
  /** The TCP ports that an image exposes. */
  exposed?: number[];
}

/**
 * A check that decides whether a replica gets requests. Without `path` or `command`, the image's
 * `HEALTHCHECK` must pass, or if there is none its port must accept connections.
 */
export interface HealthCheck {
  /** A path that responds to GET with a status below 400. */
  path?: string;
  /** The `Host` of the request for `path`. [default: the application's first domain, or else the replica's address] */
  host?: string;
  /** A command that exits with 0. */
  command?: string[];
  /** Whether the image's `HEALTHCHECK` is left out. */
  ignoresImage?: boolean;
  /** The time between checks of a replica that has been ready. [default: 2,000] */
  intervalMs?: number;
  /** The time for one check. [default: 2,000] */
  timeoutMs?: number;
  /** The failures in a row after which it is restarted. [default: 3] */
  retries?: number;
  /** The time after a start in which failures don't count. [default: the deployment's timeout] */
  startPeriodMs?: number;
}

/** A port that every node forwards to the ready replicas. */
export interface PublishedPort {
  /** The port on the nodes. */
  published: number;
  /** The application's port. */
  target: number;
  /** The address to listen on. [default: that of the node's HTTP port] */
  hostname?: string;
}

/** A folder that outlives releases. Each replica has its own, which ties it to a node. */
export interface VolumeMount {
  /** The volume's name. */
  name: string;
  /** Its path in a container. A process finds it in `VOLUME_<NAME>`, and a relative path is also linked in its folder. */
  target: string;
  /** Whether the replica may only read it. */
  readOnly?: boolean;
  /** The name in its project, which `VOLUME_<NAME>` has. With it, `name` never gets the project's prefix. */
  alias?: string;
}

/** A path in a container that is not a volume. Without a source, it starts with what the image has there. */
export interface Mount {
  /** The absolute path in the container. */
  target: string;
  /** A file or folder that travels with the release. Every start gets a fresh copy. */
  artifact?: Artifact;
  /** A path of the node, which must exist there. */
  hostPath?: string;
  /** Whether it is an empty folder in memory. */
  inMemory?: boolean;
  /** Whether the replica may only read it. */
  readOnly?: boolean;
}

/** Settings that only a container has. Each has the meaning of the Compose key of that name. */
export interface ContainerSettings {
  /** `user` or `user:group`, by name or number. */
  user?: string;
  /** The host name. [default: the replica's name] */
  hostname?: string;
  /** The signal that is sent in place of SIGTERM. */
  stopSignal?: string;
  /** The folder in which the command runs. */
  workingDir?: string;
  /** Whether the program has a terminal. */
  tty?: boolean;
  /** Whether its standard input stays open. */
  stdinOpen?: boolean;
  /** Whether the image's files are read-only. */
  readOnly?: boolean;
  /** The size of `/dev/shm`. */
  shmBytes?: number;
  /** Capabilities beyond the default ones. */
  capAdd?: string[];
  /** Default capabilities that it does not get. */
  capDrop?: string[];
  /** Kernel parameters of its namespaces. */
  sysctls?: Record<string, string>;
  /** Labels of the container. */
  labels?: Record<string, string>;
}

/** The networks of an application, each with the further names that it has there. */
export type Networks = Record<string, string[]>;

/** A secret, which a replica reads from a file. */
export interface Secret {
  /** The file's name, in the folder that `SECRETS_DIR` names (`/run/secrets` in a container). */
  name: string;
  /** Its absolute path in a container, if it is elsewhere. */
  target?: string;
  /** The content. */
  value: Uint8Array;
}

/** Settings whose change makes a new release. */
export interface ReleaseSettings {
  /** The program and its arguments. [default: the image's, or `/start` of a root file system] */
  command?: string[];
  /** In place of an image's `ENTRYPOINT`. */
  entrypoint?: string[];
  /** Environment variables. */
  env: Record<string, string>;
  /** The port on which a container serves; a process is given a free one. Either finds it in `PORT`. [default: 8080] */
  port: number;
  /** Whether it listens on no port, and gets no requests. */
  worker: boolean;
  /** More ports that other applications may use. A process finds its own for each in `PORT_<number>`. */
  expose: number[];
  /** TCP ports that every node forwards. */
  ports: PublishedPort[];
  /** UDP ports that every node forwards to containers. */
  udpPorts?: PublishedPort[];
  /** Whether `port` is a guess among the image's ports, any of which then shows that a replica is ready. */
  anyPort?: boolean;
  /** The check for readiness and health. */
  health: HealthCheck;
  /** The memory that is reserved for a replica, and its limit; 0 for neither. */
  memoryBytes: number;
  /** The cores that are reserved for a replica, and its limit; 0 for neither. */
  cpus: number;
  /** Conditions on a node: `label=value` or `label!=value`. The label `name` is the node's name. */
  constraints: string[];
  /** Host names beside `NAME.local` and `NAME.localhost`. */
  domains: string[];
  /**
   * Whether other machines reach it as `NAME.local` and at its replicas' own ports. Otherwise they reach only its
   * `domains` and `ports`. [default: false]
   */
  public?: boolean;
  /** Volumes. */
  volumes: VolumeMount[];
  /** Other mounts of a container. */
  mounts?: Mount[];
  /** Settings of a container. */
  container?: ContainerSettings;
  /** When a replica that has exited is started again. [default: `"always"`] */
  restart: "always" | "on-failure" | "no";
  /** The time from SIGTERM to SIGKILL. [default: 10,000] */
  stopTimeoutMs: number;
}

/** The bounds and the goal of autoscaling. */
export interface Autoscaling {
  /** The fewest replicas, at least 1. */
  min: number;
  /** The most replicas. */
  max: number;
  /** The goal for requests in flight at each replica. [default: 10, unless `cpuPercent` is given] */
  requests?: number;
  /** The goal for each replica's use of its `cpus`, or of one core if it has none. */
  cpuPercent?: number;
}

/** A request to deploy an application. Whatever it leaves out stays as it is, unless `replace` is set. */
export interface Deployment extends Partial<Omit<ReleaseSettings, "env">> {
  /** The application's name, a DNS label. */
  name: string;
  /** Files that a node already has. */
  artifact?: Artifact;
  /** Variables to set, or with null to remove. */
  env?: Record<string, string | null>;
  /** Secrets to set. */
  secrets?: Secret[];
  /** The names of secrets to remove. */
  removeSecrets?: string[];
  /** The number of replicas. [default: 1] */
  replicas?: number;
  /** Autoscaling, or null to end it. */
  autoscaling?: Autoscaling | null;
  /** A command that must succeed, with the new release, before any replica is replaced. It is not remembered. */
  before?: string[];
  /** Applications of the same request that are deployed first. */
  dependsOn?: string[];
  /** The time in which each new replica must be ready, or the release is rolled back. [default: 60,000] */
  timeoutMs?: number;
  /** How long a worker, and the first replica of an update, must stay ready before it is relied on. [default: 1,000] */
  settleMs?: number;
  /** How long a release must run without a crash once all its replicas serve, or it is rolled back. [default: 5,000] */
  monitorMs?: number;
  /** The project that owns the application and its volumes. Those of another project are refused. [default: the application's] */
  project?: string;
  /**
   * Makes it a service of its project: it is reached only from these networks, at every port. If another project has
   * its name or that of a volume, it gets the project's name as a prefix. [default: the application's]
   */
  networks?: Networks;
  /** Whether `project` may take what belongs to another. It is not remembered. */
  takeOver?: boolean;
  /** Whether settings that are left out return to their defaults, as with a manifest. The replica count still stays. */
  replace?: boolean;
  /** Where it comes from, such as a commit, for the list of releases. */
  note?: string;
}

/** The files of a deployment, before they are stored. Paths are on the caller's machine. */
export type Source =
  | { kind: "folder" | "rootfs"; path: string }
  | { kind: "image"; reference: string }
  | {
    kind: "build";
    path: string;
    dockerfile?: string;
    args?: Record<string, string>;
    target?: string;
  };

/** A deployment with the place of its files. */
export interface SourcedDeployment extends Omit<Deployment, "artifact"> {
  /** The files. [default: those of the current release] */
  source?: Source;
  /** Files and folders on the caller's machine, which are added to `mounts`. */
  binds?: { path: string; target: string; readOnly?: boolean }[];
  /** Files on the caller's machine that hold secrets. All sources and binds of the same call leave them out. */
  secretFiles?: string[];
}

/** The defaults of {@linkcode ReleaseSettings}. */
export const DEFAULT_SETTINGS: Readonly<ReleaseSettings> = {
  env: {},
  port: 8_080,
  worker: false,
  expose: [],
  ports: [],
  health: {},
  memoryBytes: 0,
  cpus: 0,
  constraints: [],
  domains: [],
  volumes: [],
  restart: "always",
  stopTimeoutMs: 10_000,
};

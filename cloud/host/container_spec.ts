/** The description of a container that a host runs. It is JSON, since it is sent to hosts and kept. */
import type { ServerScript } from "../image_settings/container.ts";
import type { Mount, Storage, VolumeMount } from "../image_settings/mounts.ts";
import type { Installed } from "../drivers/installed.ts";
import type { ServiceDefinition, Settings } from "../stack/definition.ts";

export type { Mount, Storage, VolumeMount };

/** Docker would open a published port to the network, which a developer's database seldom wants. */
export const HOSTNAME = "127.0.0.1";

/** Where a server's data is. */
export interface ServerData {
  /** The name of the server's definition. */
  readonly kind: string;
  readonly storage: Storage;
  /** Where version 1 of a project's folder has it. The records on disk have this key, so its name is fixed. */
  readonly releasedStorage?: { readonly type: string; readonly name: string };
}

/** A server that may be a node of a cluster. */
export interface ClusterNode {
  /** The names by which it finds its cluster: those of other nodes, or of their coordinator. */
  readonly peers: readonly string[];
  /** Whether it serves no clients. */
  readonly isCoordinator?: boolean;
}

/** One of our servers, in the place of an image's. */
export interface ServerSpec extends ServerData {
  /** Whether its data is in memory, whatever its storage says. Its settings may then hold functions. */
  readonly isInMemory?: boolean;
  /** Present if an installed program runs in place of our server. */
  readonly installed?: Installed;
  /** Without those of its ports, unless it has no `targets`. */
  readonly settings: Settings;
  /**
   * The port in the container for each of the definition's ports that the image serves. A server
   * that stands in for no image has none, and chooses its ports and addresses itself.
   */
  readonly targets: Readonly<Record<string, number>>;
  /** Further ports in the container, each with the key in `targets` of the port that serves it. */
  readonly moreTargets: Readonly<Record<number, string>>;
  /** The image's further ports, which only answer probes, each with what it is for. */
  readonly idlePorts?: Readonly<Record<number, string>>;
  /** If the image has a certificate of its own: the file in the container with which clients verify it. */
  readonly authorityFile?: string;
  /** The folder in the container where the image's server has its data. */
  readonly dataPath?: string;
  /** For Redis: the file in the container that it saves its snapshots to, and loads. */
  readonly snapshotFile?: string;
  /** The newest RDB format that the image reads, if our server may write a newer one. */
  readonly snapshotFormat?: number;
  /** Whether the image's server would start from its append-only file, and ignore the snapshot. */
  readonly isAppendOnly?: boolean;
  /** The scripts that run in its container once it has started. */
  readonly scripts?: readonly ServerScript[];
  /** The settings whose values are paths in the container. The server gets those of this machine. */
  readonly pathSettings?: Readonly<Record<string, string>>;
  /** The key in `targets` of the port that its URL names. */
  readonly mainPort: string;
  /** For a definition with two protocols: a pattern for the variables of this one's clients. */
  readonly variables?: string;
  /** Whether its requests are so short that it needs no thread. */
  readonly isLight: boolean;
  /** For a fork: the number of its thread. Thread 0, the default, may be that of its original. */
  readonly thread?: number;
  /** The other containers that it dials. */
  readonly links: readonly { readonly host: string; readonly port: number }[];
  /** The service whose server also answers for this node of its cluster. */
  readonly joins?: string;
  /** Present if its settings name other nodes of a cluster, or others may name it. */
  readonly node?: ClusterNode;
  /** The settings that its image applies only to an empty data folder. */
  readonly firstStartSettings?: readonly string[];
  /** Ports that it leaves to other services, if it publishes none. */
  readonly reservedPorts?: readonly number[];
}

/** A port of a container on this machine. In a spec, port 0 stands for any free one. */
export interface PublishedPort {
  readonly target: number;
  readonly port: number;
}

/** Where a host serves Docker's Engine API: a socket or a pipe, or a port with the folder of its clients' certificates. */
export type EngineAddress =
  | { readonly path: string }
  | { readonly port: number; readonly certificates: string };

/** A container's health check, with Docker's defaults. */
export interface Healthcheck {
  /** `CMD` and a program with its arguments, or `CMD-SHELL` and a script. */
  readonly test: readonly string[];
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly retries: number;
  readonly startPeriodMs: number;
}

/** Docker's restart policy. Under each of them, a command that fails is run again. */
export interface RestartPolicy {
  /** Under these, a server that a client has shut down starts again. Without a name it is `on-failure`. */
  readonly name?: "always" | "unless-stopped";
  /** 0 for no limit. */
  readonly retries: number;
}

/** The place of a container in its Compose file. */
export interface ComposeOrigin {
  /** A hash that changes when Compose would recreate the container. */
  readonly digest: string;
  /** The services that start before it, each with Compose's condition, such as `service_healthy`. */
  readonly dependsOn: readonly {
    readonly name: string;
    readonly condition: string;
    readonly restart: boolean;
  }[];
  /** The image as people name it: `postgres:16`. */
  readonly reference: string;
  /** Whether the user has chosen that image in place of the service's own. */
  readonly isImageChosen?: boolean;
  /** Its place among the services of the file. */
  readonly position: number;
}

/** A container. It runs a server, or else a command of `cloud/programs`. */
export interface ContainerSpec {
  /** Its name, unique in a host. */
  readonly name: string;
  /** The Compose project and the service that it belongs to. */
  readonly project?: string;
  readonly service?: string;
  /** The image as the user wrote it. */
  readonly image: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly env: Readonly<Record<string, string>>;
  readonly workingDir?: string;
  /** The names by which other containers reach it, beside its own. */
  readonly hostnames: readonly string[];
  /** The networks that it is in; `host` is this machine's. Without them it reaches all, and all reach it. */
  readonly networks?: readonly string[];
  /** The services that it reaches at `localhost`, since it shares their network. */
  readonly localServices?: readonly string[];
  /** The ports that its file publishes, by service. They lead there even if a test run has chosen others. */
  readonly declaredPorts?: Readonly<Record<string, readonly PublishedPort[]>>;
  /** Whether it is a service with `network_mode: host`. */
  readonly isOnHost?: boolean;
  /** Its files and folders that are on this machine. */
  readonly mounts: readonly Mount[];
  /** Its named volumes, in which its programs keep files. */
  readonly volumes?: readonly VolumeMount[];
  readonly published: readonly PublishedPort[];
  readonly healthcheck?: Healthcheck;
  readonly compose?: ComposeOrigin;
  /** The ID of the container that it is a copy of. */
  readonly forkOf?: string;
  readonly server?: ServerSpec;
  readonly command?: readonly string[];
  readonly restart?: RestartPolicy;
}

/** Returns a container that no file or request describes, as yet without its server. */
export function bareSpecOf(name: string, image: string = name): ContainerSpec {
  return { name, image, labels: {}, env: {}, hostnames: [], mounts: [], published: [] };
}

/** Returns the name that Docker has for a volume of a project. */
export function volumeNameOf(project: string | undefined, { name, isGlobal }: Storage): string {
  return isGlobal || project === undefined ? name : `${project}_${name}`;
}

/** Returns the URL and the variables for the clients of a server that listens on this port. */
export function describeAddress(
  definition: ServiceDefinition,
  { settings, variables }: Pick<ServerSpec, "settings" | "variables">,
  port: number,
  secondPort?: number,
): { url: string; env: Record<string, string> } {
  const site = { hostname: HOSTNAME, port, secondPort, address: `${HOSTNAME}:${port}`, settings };
  const { url, env } = definition.testing!.describe(site);
  if (variables === undefined) return { url, env };

  const pattern = new RegExp(variables);
  const ofProtocol = Object.entries(env).filter(([name]) => pattern.test(name));
  return { url: ofProtocol[0]![1], env: Object.fromEntries(ofProtocol) };
}

/** What the planner makes of services. */
import type { ContainerSpec, ServerSpec } from "../host/container_spec.ts";
import type { ServiceDefinition } from "../stack/definition.ts";
import type { Service } from "./service.ts";

/** A service that runs here. Unless it is a server, it sets something up and ends, with programs that `cloud/programs` has. */
export interface Planned {
  readonly name: string;
  readonly service: Service;
  /** Whether it is only our guess that its image is a known one. It is then skipped if it cannot run. */
  readonly isImageInferred: boolean;
  readonly spec: ContainerSpec;
}

/** A service that one of our servers stands in for. */
export interface Server extends Planned {
  readonly spec: ContainerSpec & { readonly server: ServerSpec };
  readonly definition: ServiceDefinition;
  /** Its main port inside the container. */
  readonly target: number;
  /** The main port on this machine; 0 for any, and undefined if the file publishes none. */
  readonly port: number | undefined;
  /** Its further ports that the file publishes, by their names. */
  readonly otherPorts: Readonly<Record<string, number>>;
  /** Its keys, variables, mounts and flags that are harmless and have no effect. */
  readonly unused: readonly string[];
  /** Sentences about differences that its user should know of. */
  readonly notes: readonly string[];
}

/** The services that were asked for. */
export interface Plan {
  readonly servers: readonly Server[];
  /** The set-up containers. */
  readonly jobs: readonly Planned[];
  /** The other services, each as `name (reason)`. */
  readonly skipped: readonly string[];
  /** The wanted services that cannot run here, each with a sentence that says why. */
  readonly obstacles: ReadonlyMap<string, string>;
  /** Those of them whose image no server here stands in for. */
  readonly foreign: readonly string[];
  /** Sentences about what the skipped set-up containers would create. */
  readonly missing: readonly string[];
  /** Sentences about the project as a whole. */
  readonly notes: readonly string[];
}

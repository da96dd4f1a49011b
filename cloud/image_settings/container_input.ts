/** What the readers of images are given, by a service of a Compose file or by a request to the Engine API. */
import type { ComposeErrorCode } from "../compose_file/compose_error.ts";
import type { Pair, PortMapping } from "../compose_file/values.ts";
import type { Storage } from "./mounts.ts";

/** The origin of a value, which errors name. */
export interface Place {
  fail(reason: string, code?: ComposeErrorCode): never;
  /** Runs a step, and reports its error as one of this place. */
  blame<Result>(step: () => Result): Result;
}

/** A variable of a container. */
export interface Variable extends Omit<Pair, "field"> {
  readonly field: Place;
}

/** A volume, a config or a secret. */
export interface Mounted {
  readonly field: Place;
  readonly target: string;
  /** Its path on this machine. */
  readonly path?: string;
  /** Its text, if it has that in place of a path. */
  readonly content?: () => string;
  readonly storage?: Storage;
  readonly isReadOnly?: boolean;
  /** Whether it is a file of the image, and not a mount. */
  readonly isOfImage?: boolean;
}

/** A container before its image's entry point has run. The functions are called only for what is needed. */
export interface ContainerInput {
  readonly name: string;
  readonly place: Place;
  readonly reference: { readonly repository: string; readonly tag: string };
  readonly ports: readonly PortMapping[];
  readonly variables: readonly Variable[];
  /** Of two at one target, the later counts. */
  readonly mounts: readonly Mounted[];
  /** The folders that its Dockerfile makes. */
  readonly folders?: readonly string[] | undefined;
  /** Returns its names in its networks. */
  hostnames(): readonly string[];
  /** Returns the words of the entry point and the command. */
  command(): string[];
  readonly commandPlace: Place;
  workingDir(): string | undefined;
  /** Returns the names of its other settings, which have no effect. */
  unread(): string[];
}

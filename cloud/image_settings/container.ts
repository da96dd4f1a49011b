/** A container as its image's entry point would see it. */
import { readFileSync } from "node:fs";
import { posix } from "node:path";
import { decodeText } from "../../_internal/decode_text.ts";
import { findVersion, nearestVersion, type Versions } from "../../servers/common/versions.ts";
import { leniently } from "../compose_file/compose_error.ts";
import { isFolder } from "../compose_file/files.ts";
import type { PortMapping } from "../compose_file/values.ts";
import type { Filesystem } from "../programs/guest.ts";
import type { Settings } from "../stack/definition.ts";
import type { ContainerInput, Place, Variable } from "./container_input.ts";
import { Mounts } from "./mounts.ts";
import { readStartup, type Startup } from "./_startup.ts";

const SECRET_VARIABLE = /(?<!ALLOW_EMPTY)_(?:PASS|PASSWORDS?|SECRET_KEY|(?:UI|SMTP)_AUTH)$/;

/** A port of another service, as a container dials it. */
export interface Link {
  readonly host: string;
  readonly port: number;
}

/** A script that runs in a server's container, once the server has started. */
export interface ServerScript {
  readonly command: readonly string[];
  /** The commands with which it would start the server. */
  readonly serverCalls?: readonly string[];
  /** Present if it is an init hook of the image, and not the container's own command. */
  readonly hook?: { readonly stage: string; readonly name: string };
}

/** The state of an init hook, in LocalStack's words. */
export interface HookState extends NonNullable<ServerScript["hook"]> {
  readonly state: "UNKNOWN" | "RUNNING" | "SUCCESSFUL" | "ERROR";
}

/** The server that an image would start in a container. */
export interface Reading {
  readonly settings: Settings;
  /** Present if an installed program runs it: the settings that only that program takes. */
  readonly installed?: Settings | undefined;
  /** The port on which it listens in the container. */
  readonly port: number;
  /** The service's further ports there, by their names. */
  readonly otherPorts?: Record<string, number>;
  /** Further ports there that speak the protocol of the main one. */
  readonly twinPorts?: readonly number[];
  /** The image's further ports that nothing serves here, each with what it is for. */
  readonly idlePorts?: Readonly<Record<number, string>> | undefined;
  /** The protocols that we lack, by their ports. A file that publishes such a port gets a note. */
  readonly missingProtocols?: Readonly<Record<number, string>>;
  /** If the image has a certificate of its own: the file with which clients verify it. */
  readonly authorityFile?: string | undefined;
  /** For Redis: the file that it saves its snapshots to, and loads. */
  readonly snapshotFile?: string | undefined;
  /** The newest RDB format that the image reads, if our server may write a newer one. */
  readonly snapshotFormat?: number | undefined;
  /** Whether the image's server would start from its append-only file, and ignore the snapshot. */
  readonly isAppendOnly?: boolean | undefined;
  /** The image's init hooks, in their order. */
  readonly hooks?: readonly ServerScript[];
  /** The settings whose values are paths in the container. */
  readonly pathSettings?: Readonly<Record<string, string>>;
  /** The addresses that it dials, which may be those of other services. */
  readonly links?: readonly Link[];
  /** The names by which it finds its cluster: those of other nodes, or of their coordinator. */
  readonly peers?: readonly string[];
  /** Whether it is a node of a cluster that serves no clients. */
  readonly isCoordinator?: boolean;
  /** Why it is skipped after all, for a server that no application depends on. */
  readonly reasonToSkip?: string;
  /** Whether it starts all the same through Docker's API, whose client has no other server to turn to. */
  readonly startsAlone?: boolean;
  /** Whether it starts all the same if its hooks or its set-up containers create buckets. */
  readonly startsForBuckets?: boolean;
}

/** The name of an image, without its registry. */
export interface Reference {
  readonly repository: string;
  readonly tag: string;
}

/** The parts of an image that `image inspect` shows. */
export interface ImageFacts {
  /** The TCP ports that it exposes. */
  readonly ports: readonly number[];
  readonly env?: Readonly<Record<string, string>>;
  /** Its working directory, if that is not the family's. */
  readonly workingDir?: string;
}

/** An image that is built on one of a family, and runs as that. */
export interface Relative {
  readonly names: RegExp;
  /** Returns the image of the family that one of its tags stands for. */
  runsAs(tag: string): string;
  /** The variables that it sets. */
  readonly env?: Readonly<Record<string, string>>;
  /** Returns a sentence about what is missing here. A plain repackaging has none. */
  note?(tag: string): string | undefined;
}

/** A family of images that a service stands in for. Its `compose.ts` exports them as `IMAGES`. */
export interface Image {
  /** Matches their repositories, without the registry and `library/`: `bitnami/redis`. */
  readonly names: RegExp;
  readonly relatives?: readonly Relative[];
  /** Whether it is another product than the one that the service imitates, and only resembles that. */
  readonly isLookalike?: boolean;
  /** Present if it has no server: the client that is its entry point. */
  readonly client?: string;
  describe(reference: Reference): ImageFacts;
  /** Matches the names of the programs that run the server. */
  readonly programs: RegExp;
  /** Matches a first argument, other than a flag, that the entry point hands to the server. */
  readonly firstArgument?: RegExp;
  /** Returns the folder in which the server keeps its data, and then others where it may. */
  dataPaths(container: Container): string[];
  /** Matches their variables. Others of an `env_file` are taken to be the application's. */
  readonly variables: RegExp;
  /** For a service with two protocols: the name of this one's port, and its clients' variables. */
  readonly protocol?: { readonly name: string; readonly variables: RegExp };
  /** Whether its requests are so short that it can do without a thread, which costs 15 to 30 MB. */
  readonly isLight?: boolean;
  /** The settings that it applies only to an empty data folder. */
  readonly firstStartSettings?: readonly string[];
  /** Its working directory; `/` by default. */
  readonly workingDir?: string;
  read(container: Container): Reading;
  /** Returns the further settings of a server that answers for all nodes of a cluster. */
  clusterSettings?(nodes: number): Settings;
}

/** It remembers what has been asked for, so that {@linkcode Container.unused} can name the rest. */
export class Container {
  /** The name of its service. */
  readonly name: string;
  /** The image's name without registry and tag. */
  readonly repository: string;
  /** The image's tag; `latest` without one. */
  readonly tag: string;
  readonly ports: readonly PortMapping[];
  readonly mounts: Mounts;
  readonly #input: ContainerInput;
  /** Sentences about differences that its user should know of. */
  readonly notes: Set<string> = new Set();
  /** The folders that its Dockerfile and its command make before the server starts. */
  readonly madeFolders: string[];
  readonly #image: Image | undefined;
  readonly #variables: Map<string, Variable>;
  readonly #used = new Set<Variable>();
  readonly #ignored = new Set<string>();
  #startup: Startup | undefined;
  /** The folder in which a script starts the server, if that is not the container's. */
  #movedTo: string | undefined;

  /** @param scratch A folder for files whose text is in the Compose file. */
  constructor(input: ContainerInput, image: Image | undefined, scratch: string) {
    this.name = input.name;
    this.repository = input.reference.repository;
    this.tag = input.reference.tag;
    this.ports = input.ports;
    this.madeFolders = [...input.folders ?? []];
    this.#input = input;
    this.#image = image;
    this.#variables = new Map(input.variables.map((variable) => [variable.name, variable]));
    this.mounts = new Mounts(input, scratch);
  }

  /** Returns its names in its networks. */
  hostnames(): readonly string[] {
    return this.#input.hostnames();
  }

  /** Returns the first of some variables that is not empty, or the text of the file in its `NAME_FILE`. */
  variable(...names: string[]): string | undefined {
    return this.#first(names, false);
  }

  /** Like `variable()`, for one that must not be empty by accident: all that its value uses must be set. */
  needed(...names: string[]): string | undefined {
    return this.#first(names, true);
  }

  /** Like `variable()`, for a whole number. */
  integer(...names: string[]): number | undefined {
    const text = this.needed(...names);
    if (text === undefined) return undefined;
    if (!/^\d{1,15}$/.test(text)) this.fail(`expected a whole number, not "${text}"`, ...names);
    return Number(text);
  }

  /** Returns the names of its variables that match. */
  variableNames(pattern: RegExp): string[] {
    return [...this.#variables.keys()].filter((name) => pattern.test(name));
  }

  /** Returns all variables, for scripts. A shell script counts as using them. */
  environment(isUsed: boolean): Record<string, string> {
    const pairs = [...this.#variables.values()];
    if (isUsed) pairs.forEach((pair) => this.#used.add(pair));
    const entries = pairs.map(({ name, read }) => [name, read()]);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  }

  #first(names: readonly string[], isStrict: boolean): string | undefined {
    const read = (name: string): string | undefined => {
      const pair = this.#variables.get(name);
      if (pair !== undefined) this.#used.add(pair);
      return pair?.read(isStrict) || undefined;
    };
    const readFile = (name: string): string | undefined => {
      const target = read(name);
      if (target === undefined) return undefined;
      if (this.mounted(target) === undefined) this.fail(`nothing is mounted at ${target}`, name);
      return this.read(target).replace(/[\r\n]+$/, "");
    };
    const value = names.map((name) => read(name) ?? readFile(`${name}_FILE`)).find(Boolean);
    if (value !== undefined) return value;

    const secrets = names.filter((name) => SECRET_VARIABLE.test(name));
    for (const name of secrets.flatMap((name) => [name, `${name}_FILE`])) {
      if (this.#variables.has(name)) this.noteEmptySecret(name);
    }
    return undefined;
  }

  /** Notes that a password is given but empty, which the image takes for none. */
  noteEmptySecret(name: string): void {
    this.notes.add(`${name} is empty, so it has its default login, or none`);
  }

  /** The version that the tag begins with: `8.2` for `v8.2-alpine`. Undefined for a tag such as `latest`. */
  get taggedVersion(): string | undefined {
    return /^v?(\d{1,3}(?:\.\d{1,3}){0,2})(?!\d)/.exec(this.tag)?.[1];
  }

  /**
   * Returns the full version that the server is to be: the tag's, or the newest for a tag without one. If the
   * server lacks it, the nearest runs instead, and a note says so.
   */
  chooseVersion(versions: Versions, asked = this.taggedVersion): string {
    if (asked === undefined) return versions.at(-1)!;
    const found = findVersion(versions, asked);
    if (found !== undefined) return found;

    const nearest = nearestVersion(versions, asked);
    this.runsAs(nearest, asked);
    return nearest;
  }

  /** Notes that the server is this version, unless the tag names it. */
  runsAs(version: string, asked = this.taggedVersion): void {
    if (findVersion([version], asked) === version) return;
    const reason = asked === undefined ? "" : `version ${asked} is not available, so `;
    this.notes.add(`${reason}it runs as version ${version}`);
  }

  /** Whether the image is Bitnami's, which has variables and paths of its own. */
  get isBitnami(): boolean {
    return this.repository.startsWith("bitnami");
  }

  /** Returns a path of the container in full. `folder` is the image's working directory. */
  resolve(path: string, folder = this.#image?.workingDir ?? "/"): string {
    const given = this.#movedTo ?? this.workingDir;
    return posix.resolve("/", given || folder, path);
  }

  /** Returns the value of the last of the server's flags whose name matches. */
  flag(name: RegExp): string | undefined {
    return readFlags(this.args).findLast(([flag]) => name.test(flag))?.[1];
  }

  /** Returns this machine's path for a file that must be mounted. */
  fileAt(target: string): string {
    return this.mounted(target) ?? this.fail(`nothing is mounted at ${target}`);
  }

  /** Returns the text of a file that must be mounted. */
  read(target: string): string {
    const path = this.fileAt(target);
    if (isFolder(path)) this.fail(`${target} is a folder, not a file`);
    return this.#input.place.blame(() => decodeText(readFileSync(path), target));
  }

  /** Stops the start for a setting that clients would notice, and that has no equivalent here. */
  refuse(what: string, ...names: string[]): never {
    const pair = names.map((name) => this.#variables.get(name)).find(Boolean);
    const advice = "leave it out, or run this service with Docker";
    return (pair?.field ?? this.#input.place).fail(
      `${what} is not supported; ${advice}`,
      "unsupported",
    );
  }

  /** The words of `entrypoint` and `command`. */
  get command(): string[] {
    return this.#input.command();
  }

  /** The working directory that it is given, if any. */
  get workingDir(): string | undefined {
    return this.#input.workingDir();
  }

  /** The key that says what it runs. */
  get commandField(): Place {
    return this.#input.commandPlace;
  }

  /**
   * Follows the command up to the server, whose variables and files it may change on the way. Returns whether
   * it starts the server at all.
   */
  async findServer(): Promise<boolean> {
    if (this.#image?.client !== undefined) return false;
    const field = this.commandField;
    this.#startup = this.#image && await readStartup(this, this.#image, field);
    const folder = this.#startup?.env["PWD"];
    if (folder !== this.resolve(".") && !this.#variables.has("PWD")) this.#movedTo = folder;

    for (const [name, value] of Object.entries(this.#startup?.env ?? {})) {
      if (this.#variables.get(name)?.read() === value) continue;
      // The shell sets some by itself, so none of these is named for having no effect.
      this.#variables.set(name, { name, field, isFromFile: true, read: () => value });
    }
    return this.#startup !== undefined;
  }

  /** The name of the server's program, if the command has it. */
  get program(): string | undefined {
    return this.#startup?.program;
  }

  /** Its command, if that has more to do than to start the server. */
  get script(): ServerScript | undefined {
    return this.#startup?.script;
  }

  /** The server's arguments, once it has been found. */
  get args(): readonly string[] {
    return this.#startup?.args ?? [];
  }

  /** Returns its variables and files, as a program in it sees them. */
  filesystem(): Filesystem {
    return {
      env: this.environment(false),
      workingDir: this.resolve("."),
      mountPoints: this.mounts.onThisMachine().map(({ target }) => target).filter((path) =>
        path !== "/"
      ),
      pathOf: (path) => leniently(() => this.mounted(path)),
    };
  }

  /** Returns this machine's path for a file of the container, if a mount provides it. */
  mounted(target: string): string | undefined {
    return this.mounts.find(target);
  }

  /** Returns this machine's paths for the files of a container's folder, in the order of their names there. */
  mountedIn(folder: string, compare?: (a: string, b: string) => number): string[] {
    return this.mounts.filesIn(folder, compare).map((target) => this.mounts.find(target)!);
  }

  /** Names something that is harmless and has no effect, such as a flag. */
  ignore(what: string): void {
    this.#ignored.add(what);
  }

  /** Throws an error with the place of the first of these variables that is set, or else of the service. */
  fail(reason: string, ...names: string[]): never {
    const pair = names.map((name) => this.#variables.get(name)).find(Boolean);
    return (pair?.field ?? this.#input.place).fail(reason);
  }

  /** Returns the keys, variables, mounts and flags that have had no effect. */
  unused(): string[] {
    const variables = [...this.#variables.values()].filter((pair) => !this.#used.has(pair))
      .filter(({ name, isFromFile }) => !isFromFile || this.#image?.variables.test(name));
    return [
      ...this.#ignored,
      ...variables.map(({ name }) => name),
      ...this.mounts.unused().map((target) => `the mount at ${target}`),
      ...this.#input.unread(),
    ];
  }
}

/**
 * Returns a server's flags with their values, from `--name=value`, `--name value` or `--name`. A word that
 * belongs to no flag stands as a name.
 */
export function readFlags(args: readonly string[]): [name: string, value?: string][] {
  const flags: [string, string?][] = [];
  for (const word of args) {
    const last = flags.at(-1);
    const [, name, value] = /^(-[^=]*)=(.*)$/s.exec(word) ?? [];
    if (name !== undefined) flags.push([name, value!]);
    else if (!word.startsWith("-") && last?.length === 1 && last[0][0] === "-") last.push(word);
    else flags.push([word]);
  }
  return flags;
}

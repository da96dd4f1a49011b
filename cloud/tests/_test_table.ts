/**
 * The shape of the table. A file for each server says how to set it up and what clients then see.
 * `ways_e2e_test.ts` checks all of that in each way of starting a server.
 */
import type * as testing from "../testing/mod.ts";

/** A way of starting servers. `helper` stands for functions such as `startPostgres()`. */
export type WayName =
  | "run"
  | "run --docker"
  | "up"
  | "helper"
  | "run --real"
  | "run --real --docker";

export const IN_MEMORY: readonly WayName[] = ["run", "helper", "run --real"];
export const ON_FOLDERS: readonly WayName[] = ["run --docker", "up", "run --real --docker"];

/** A service of a Compose file. All of its ports are published, on free ones. */
export interface Container {
  readonly image: string;
  readonly ports: readonly number[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly command?: readonly string[];
  readonly volumes?: readonly string[];
}

/** A server that has no image, and that commands therefore start by its name. */
export interface NamedService {
  readonly service: testing.ServiceName;
  readonly settings: Readonly<Record<string, string>>;
}

type Helpers = Pick<typeof testing, Extract<keyof typeof testing, `start${string}`>>;

/** A helper with its options. */
export type HelperCall = {
  [Name in keyof Helpers]: { start: Name; options: Parameters<Helpers[Name]>[0] };
}[keyof Helpers];

/** One server, with the same settings for the commands and for its helper. */
export interface Setup {
  readonly commands: Container | NamedService;
  readonly helper: HelperCall;
}

/** A running server, as its clients and its test see it. */
export interface Server {
  /** Returns the port on 127.0.0.1 for one of the container, by default the first. */
  port(target?: number): number;
  fork(): Promise<Server>;
  /**
   * Moves the clock forward, until the disposal resets the server.
   *
   * @throws {Refusal} If the way cannot do that.
   */
  advanceTime(durationMs: number): Promise<AsyncDisposable>;
}

/** A command's refusal of what a case asks for. The case's answer is then `{ refused: message }`. */
export class Refusal extends Error {}

/** Another answer in some ways. It is checked too, so an entry fails once the difference is gone. */
export interface Difference {
  readonly under: readonly WayName[];
  readonly is: unknown;
  readonly because: string;
}

interface Expectation {
  readonly name: string;
  /** The name of its setup, by default the table's first. */
  readonly on?: string;
  /** The original server's answer, or else what the manual promises. */
  readonly is: unknown;
  readonly except?: readonly Difference[];
  /** What an installed program cannot have: the named properties of the answer, or else all of it. */
  readonly onlyOurs?: { readonly parts?: readonly string[]; readonly because: string };
}

/** A question to a server. Cases share their servers, so each leaves the settings as they were. */
export interface ClientCase extends Expectation {
  ask(server: Server): Promise<unknown>;
}

/** A line of the log, which is read once the servers have stopped. The answer is whether it is there. */
export interface LogCase extends Expectation {
  provoke?(server: Server): Promise<unknown>;
  readonly line: RegExp;
}

/** The cases of a topic, or the reason why a server has none. */
export type Topic<Case> = readonly [Case, ...Case[]] | { readonly lacks: string };

/** All that is checked of one kind of server. */
export interface ServerTable {
  readonly server: testing.ServiceName;
  /** Its servers, by their names in the Compose file that all tables share. */
  readonly setups: Readonly<Record<string, Setup>>;
  /** The files that those name, by their paths in the project. */
  readonly files?: Readonly<Record<string, string>>;
  readonly cases: {
    /** Settings and limits. */
    readonly settings: Topic<ClientCase>;
    readonly logins: Topic<ClientCase>;
    /** The addresses of the client and of the server, as the server reports them. */
    readonly addresses: Topic<ClientCase>;
    readonly tls: Topic<ClientCase>;
    readonly log: Topic<LogCase>;
    readonly clock: Topic<ClientCase>;
    readonly forks: Topic<ClientCase>;
  };
}

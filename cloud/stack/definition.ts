/**
 * The definition of a service: all that `start`, `run`, `groundwork.yaml`, the test helpers, backups and
 * the console know of it without loading its code.
 *
 * A service is a folder of `cloud/services/` and an entry in `catalog.ts` there. The folder holds:
 *
 * - `definition.ts`. Every command and every test run loads all of these, also on Node.js, so one imports
 *   only types and does not use `Deno`.
 *   Redis and PostgreSQL have entry points of their own for tests, so `catalog.ts` names their `service.ts`
 *   and `compose.ts`.
 * - `driver.ts`, which opens the server for every command and helper; see `cloud/drivers/driver.ts`.
 * - `page.ts`, its page in the console.
 * - `service.ts`, the function that joins the two for a stack. One that tests cannot start has no driver,
 *   and is all here.
 * - `compose.ts`, the images that it stands in for, and how their variables and mounts become settings.
 *
 * @module
 */
import type { Rule } from "../../_internal/options.ts";
import type { ConsolePage, Endpoint } from "./service.ts";

/** The values of a service's settings, by name. */
export type Settings = Readonly<Record<string, unknown>>;

/** A port of a service. */
export interface Port {
  /** The port of a new data folder, if it is free. */
  readonly default: number;
  /**
   * For a service with several ports, the alias that stands for this one. The option is `--NAME-port`,
   * the setting is `port` for the first and `NAMEPort` for the others.
   *
   * @default {the service's name}
   */
  readonly name?: string;
  /** Whether it moves on when the port that it had in a data folder is taken, and does not fail the start. */
  readonly yields?: boolean;
}

/**
 * A setting as a flag of `run`. `--NAME` sets it for all named services that have it, and `--SERVICE-NAME`
 * for one.
 */
export interface Flag {
  /** @default {the setting's name with dashes: `time-zone` for `timeZone`} */
  readonly name?: string;
  /** The word for its value in the help: `folder`, `name=value`. Without one the flag stands for `true`. */
  readonly value?: string;
  /** Lets it be repeated: each use is an item of a list, or an entry `name=value` of a map. */
  readonly collects?: "list" | "map";
  /** Reads a value, an item, or what follows `=`, if that is not a text: `Number`, `JSON.parse`. */
  parse?(text: string): unknown;
  readonly help: string;
}

/**
 * A setting of a service. It has the same name and rule in `groundwork.yaml`, `loadServices()`, `startX()`
 * and `globalSetup()`.
 */
export interface Setting {
  /** With `"strings"`, a single text stands for a list of one. */
  readonly rule: Rule;
  /**
   * Whether it is a path, or a list or map with paths. They start in the configuration file's folder or else
   * in the current one, and the service gets them absolute.
   */
  readonly isPath?: boolean;
  /** Present if servers for tests take it. */
  readonly flag?: Flag;
  /** Whether a stack refuses it. */
  readonly isOnlyForTests?: boolean;
  /** Its value if the service is named without it. */
  readonly default?: unknown;
  /** Its value in a `start` of all services, which shows what they can do. */
  readonly demo?: unknown;
}

/** A running service of a stack, as its users reach it. */
export interface Site {
  readonly hostname: string;
  readonly port: number;
  /** `host:port` for the first port. */
  readonly address: string;
  /** `host:port` for the second port. */
  readonly secondAddress: string;
  /** `host:port` for the third port. */
  readonly thirdAddress: string;
  /** The absolute path of the service's folder. */
  readonly folder: string;
  readonly settings: Settings;
  /** Whether the stack has a password. That is the user's secret, and is never printed. */
  readonly hasPassword: boolean;
  /** The console's URL with a slash at its end, once the console listens. */
  readonly consoleUrl: string | undefined;
  /** The words that run `groundwork` for this user. */
  readonly program: string;
  /** The words that run curl, so that it asks for the password if there is one. */
  readonly curl: string;
  /** Quotes a word for a shell. */
  quote(word: string): string;
}

/** How backups treat a service's folder. */
export interface BackupDefinition {
  /**
   * Matches the names that it writes in its folder, beside locks, inventories and folders that have one. `reset`
   * deletes no others. Without it, users choose the names.
   */
  readonly entries?: RegExp;
  /** Whether its files are users' own, whatever their names, and are never changed in place. */
  readonly isPlain?: boolean;
  /** Files, each with the lines that a copy must not have. */
  readonly secrets?: Readonly<Record<string, RegExp>>;
  /** The settings with which it opens its folder without changing what is kept there. */
  readonly settings?: Settings;
}

/** The server of a service for tests. */
export interface TestingDefinition {
  /** The module that exports its `driver`. */
  driver(): URL;
  /**
   * Whether the service's second port is one of its own in tests too. By
   * default one port serves all of its protocols.
   */
  readonly hasSecondPort?: boolean;
  /** Returns the URL and the environment variables for clients. */
  describe(
    site: Pick<Site, "hostname" | "port" | "address" | "settings"> & {
      readonly secondPort?: number | undefined;
    },
  ): { url: string; env: Record<string, string> };
}

/** A service as its own code and the test helpers know it, without the modules that only a stack loads. */
export interface ServiceDescription {
  /** Its one name, in commands, the configuration file, messages and the log. */
  readonly name: string;
  /**
   * Its name in the data folder, in archives, in JSON and in metrics.
   *
   * @default {its name}
   */
  readonly id?: string;
  /** Other words that stand for it wherever its name does. */
  readonly aliases?: readonly string[];
  /** Its name as its makers write it: `PostgreSQL`. */
  readonly title: string;
  /** One sentence: what it is for. */
  readonly description: string;
  /** Whether it only demonstrates a module. */
  readonly isDemo?: boolean;
  /** Its part of the stack's memory, in relation to the others' parts. */
  readonly memoryShare?: number;
  /** Its entry in the console's navigation. */
  readonly page?: Omit<ConsolePage, "mount">;
  /** Its ports, at most three. A service without any is reached through the console. */
  readonly ports?: readonly Port[];
  /** The usual port of a further door for TLS, which its driver opens only with a certificate. */
  readonly tlsPort?: number;
  /** Its settings, other than those of its ports. */
  readonly settings?: Readonly<Record<string, Setting>>;
  /** The function of its `service.ts` that takes the settings and returns the service. */
  readonly factory: string;
  /** Says why this runtime cannot run it, if it cannot. Deno runs every service. */
  whyUnavailable?(): string | undefined;
  /** When it gets a thread of its own, unless it is the only service. By default it has none. */
  readonly thread?: "at start" | "at first use";
  /** Whether it starts before its first use once its folder has data. */
  readonly startsWithData?: boolean;
  /** Whether it starts before its first use if it has any of its `settings`, so that a fault in them fails the start. */
  readonly startsWithSettings?: boolean;
  /** Returns how to talk to it. */
  endpoints?(site: Site): Endpoint[];
  /** Present if it keeps data that backups hold. */
  readonly backup?: BackupDefinition;
  /** For a folder that backups do not hold: returns how to save it. */
  backupAdvice?(site: Pick<Site, "folder" | "program" | "quote">): string;
  /** Present if tests can start it. */
  readonly testing?: TestingDefinition;
}

/** A service that the stack can run. */
export interface ServiceDefinition extends ServiceDescription {
  /** Its code. A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
  module(): URL;
  /** The module whose `IMAGES` it stands in for in a Compose file. It also needs `testing`. */
  compose?(): URL;
}

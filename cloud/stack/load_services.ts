import { didYouMean } from "../../_internal/did_you_mean.ts";
import { checkOptions, numeric } from "../../_internal/options.ts";
import { CATALOG, type CatalogEntry, findEntry } from "./catalog.ts";
import type { Service } from "./service.ts";

/** The settings of one service, as in the configuration file. */
export interface ServiceSettings {
  /** A port that must be free; 0 for any. */
  port?: number;
  /** PostgreSQL: databases that are created if they are missing. */
  databases?: readonly string[];
  /** PostgreSQL, SQLite and Redis: files or folders of scripts that run at the first start. */
  init?: readonly string[];
  /**
   * SQLite and the key-value store: whether a new database gets sample data.
   *
   * @default {false}
   */
  samples?: boolean;
  /** Prometheus: the path of a `prometheus.yml`, with targets to scrape and rule files. */
  config?: string;
  /**
   * Prometheus and the logs: how many days samples or lines are kept.
   *
   * @default {15}
   */
  retentionDays?: number;
  /**
   * Prometheus: whether the stack's own metrics are stored.
   *
   * @default {true}
   */
  scrapeStack?: boolean;
  /**
   * The logs: the size beyond which the oldest lines go.
   *
   * @default {1073741824}
   */
  retentionBytes?: number;
  /**
   * The logs: whether the stack's own log is stored.
   *
   * @default {true}
   */
  shipStack?: boolean;
  /** The broker: the port of Kafka, beside `port` for AMQP. */
  kafkaPort?: number;
}

const THREAD_SERVICE = new URL("./thread/thread_service.ts", import.meta.url);
const RULES = {
  port: numeric("port"),
  databases: "strings",
  init: "strings",
  samples: "boolean",
  config: "string",
  retentionDays: "positive",
  scrapeStack: "boolean",
  retentionBytes: "positive",
  shipStack: "boolean",
  kafkaPort: numeric("port"),
} as const;

/**
 * Loads the named services and no others, in the order in which a stack starts them. The console is
 * added for a service that has no port of its own. Each database server, Git, the crawler and the playground
 * get a thread, unless there is only one service.
 *
 * @example
 * ```ts
 * import { loadServices } from "@groundwork/std/cloud";
 * import { assertEquals } from "@std/assert";
 *
 * const services = await loadServices({ postgres: { databases: ["app"] }, redis: { port: 0 } });
 * assertEquals(services.map(({ title }) => title), ["Redis", "PostgreSQL"]);
 * ```
 *
 * @throws {TypeError} For an unknown service or setting, or if no service is named.
 */
export async function loadServices(
  wanted: Readonly<Record<string, ServiceSettings>>,
): Promise<Service[]> {
  const chosen = new Map<CatalogEntry, ServiceSettings>();
  for (const [word, settings] of Object.entries(wanted)) {
    const entry = entryOf(word);
    if (chosen.has(entry)) throw new TypeError(`The service ${entry.word} is named twice`);
    chosen.set(entry, checkSettings(entry, settings));
  }
  if (chosen.size === 0) throw new TypeError("Cannot load services: none is named");
  const console = findEntry("console")!;
  if (!chosen.has(console) && needsConsole([...chosen.keys()])) chosen.set(console, {});
  return await Promise.all(
    CATALOG.filter((entry) => chosen.has(entry))
      .map((entry) => load(entry, chosen.get(entry)!, chosen.size === 1)),
  );
}

/** Whether one of the services is reached through the console. */
export function needsConsole(entries: readonly CatalogEntry[]): boolean {
  return entries.some(({ portOption }) => portOption === undefined);
}

/** Returns the entry of a service that a user has named. Throws a `TypeError` if there is none. */
export function entryOf(word: string): CatalogEntry {
  const entry = findEntry(word);
  if (entry !== undefined) return entry;
  const words = CATALOG.map(({ word }) => word);
  const hint = didYouMean(word, words) || ` The services are ${words.join(", ")}.`;
  throw new TypeError(`Unknown service ${JSON.stringify(word)}.${hint}`);
}

/** Returns the settings if the service takes them. Throws a `TypeError` otherwise. */
export function checkSettings(entry: CatalogEntry, settings: ServiceSettings): ServiceSettings {
  const names = [...(entry.portOption ? ["port" as const] : []), ...entry.settings ?? []];
  const rules = Object.fromEntries(names.map((name) => [name, RULES[name]])) as typeof RULES;
  return checkOptions(`the settings of ${entry.word}`, settings, rules);
}

async function load(
  { name, module, factory, portOption, settings, thread }: CatalogEntry,
  given: ServiceSettings,
  isAlone: boolean,
): Promise<Service> {
  const all = { ...(settings?.includes("samples") && { samples: false }), ...given };
  const options = Object.keys(all).length > 0 ? all : undefined;
  if (thread === undefined || isAlone) return (await import(module.href))[factory](options);
  const { defaultPort, secondPort, endpoints, hasWork } = thread.firstUse ?? {};
  const port = defaultPort && { name, port: given.port, defaultPort, option: `--${portOption}` };
  const { threadService } = await import(THREAD_SERVICE.href);
  const firstUse = thread.firstUse && { port, secondPort: secondPort?.(given), endpoints, hasWork };
  return threadService({ ...thread.outline, module, factory, options, firstUse });
}

import { existsSync, readdirSync } from "node:fs";
import { join } from "@std/path";
import { defined } from "../../_internal/defined.ts";
import { INVENTORY_FILE } from "../../_internal/disk/inventory.ts";
import {
  checkSettings,
  idOf,
  outlineOf,
  portChoices,
  portsOf,
  siteOf,
} from "../stack/defined_service.ts";
import type { ServiceDefinition, Settings } from "../stack/definition.ts";
import type { Service } from "../stack/service.ts";
import type { FirstUse } from "../stack/thread/thread_service.ts";
import type { BrokerSettings } from "./broker/definition.ts";
import { CATALOG, serviceNamed } from "./catalog.ts";
import { checkSecrets } from "./login_settings.ts";
import type { ElasticsearchSettings } from "./elasticsearch/definition.ts";
import type { S3Settings } from "./s3/definition.ts";

/** The settings of one service, as in the configuration file. */
export interface ServiceSettings extends BrokerSettings, ElasticsearchSettings, S3Settings {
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
  /** Prometheus, Loki and Redis: the path of the incumbent's configuration file. */
  config?: string;
  /** Prometheus and Loki: how many days samples or lines are kept. Without it, samples are kept for 15 days, and lines for ever. */
  retentionDays?: number;
  /**
   * Prometheus: whether the stack's own metrics are stored.
   *
   * @default {true}
   */
  scrapeStack?: boolean;
  /** Loki: the size beyond which the oldest lines go. Without it, a full disk refuses new lines. */
  retentionBytes?: number;
  /**
   * Loki: whether the stack's own log is stored.
   *
   * @default {true}
   */
  shipStack?: boolean;
  /** The broker: the port of Kafka, beside `port` for AMQP. */
  kafkaPort?: number;
  /** The broker: the port of RabbitMQ's management API. */
  managementPort?: number;
  /** The mail catcher: the port of its inbox, beside `port` for SMTP. */
  inboxPort?: number;
}

const THREAD_SERVICE = new URL("../stack/thread/thread_service.ts", import.meta.url);

/** The service through which those without a port are reached. */
export const CONSOLE: ServiceDefinition = serviceNamed("console");

/** Services, each with its settings. */
export type Selection = Map<ServiceDefinition, Settings>;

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
  const selection = readSelection(Object.entries(wanted));
  if (selection.size === 0) throw new TypeError("Cannot load services: none is named");
  if (!selection.has(CONSOLE) && needsConsole(selection)) selection.set(CONSOLE, {});
  return await loadSelection(selection);
}

/** Whether one of the services is reached through the console. */
export function needsConsole(selection: Selection): boolean {
  return selection.keys().some(({ ports }) => ports === undefined);
}

/**
 * Returns the services that words stand for, with their settings checked. Below the name of a second
 * port, such as `kafka`, `port` is that port. The names of two ports may both be given.
 *
 * @throws {TypeError} For an unknown service or setting, or a service that is named twice.
 */
export function readSelection(named: readonly [word: string, settings: object][]): Selection {
  const selection: Selection = new Map();
  const taken = new Set<string>();
  for (const [word, given] of named) {
    const definition = serviceNamed(word);
    const { name } = definition;
    checkSecrets(name, given as Settings);
    const { port, ...settings } =
      checkSettings(definition, given as Settings, `the settings of ${name}`) ?? {};
    const { setting = "port" } = portsOf(definition).find(({ name }) => name === word) ?? {};
    if (taken.has(`${name} ${setting}`)) throw new TypeError(`The service ${name} is named twice`);
    taken.add(`${name} ${setting}`);
    const own = port === undefined ? settings : { ...settings, [setting]: port };
    selection.set(definition, { ...selection.get(definition), ...own });
  }
  return selection;
}

/** Returns the settings that have a `default`, or those that have a value for a `demo`. */
export function presetOf({ settings = {} }: ServiceDefinition, kind: "default" | "demo"): Settings {
  const preset = Object.entries(settings).filter(([, setting]) => kind in setting);
  return Object.fromEntries(preset.map(([name, setting]) => [name, setting[kind]]));
}

/** Loads services in the order in which they start. */
export function loadSelection(selection: Selection): Promise<Service[]> {
  return Promise.all(
    CATALOG.filter((definition) => selection.has(definition))
      .map((definition) =>
        loadService(definition, selection.get(definition)!, selection.size === 1)
      ),
  );
}

/** Loads one service. It gets the thread that its definition asks for, unless it is alone. */
export async function loadService(
  definition: ServiceDefinition,
  given: Settings,
  isAlone: boolean,
): Promise<Service> {
  const { factory, thread, page, backup } = definition;
  const module = definition.module();
  const settings = { ...presetOf(definition, "default"), ...given };
  const options = Object.keys(settings).length > 0 ? settings : undefined;
  if (thread === undefined || isAlone) return (await import(module.href))[factory](options);
  const isEager = definition.startsWithSettings &&
    Object.entries(definition.settings!)
      .some(([name, { isOnlyForTests }]) => !isOnlyForTests && settings[name] !== undefined);
  const { threadService } = await import(THREAD_SERVICE.href);
  return threadService({
    ...outlineOf(definition),
    page,
    keepsData: backup !== undefined,
    module,
    factory,
    options,
    firstUse: thread === "at first use" && !isEager ? firstUseOf(definition, settings) : undefined,
  });
}

function firstUseOf(definition: ServiceDefinition, settings: Settings): FirstUse {
  const [port, secondPort, thirdPort] = portChoices(definition, settings);
  return {
    ...defined({ port, secondPort, thirdPort }),
    endpoints: (context, ...ports) =>
      definition.endpoints?.(siteOf(definition, context, settings, ports)) ?? [],
    hasWork({ dataDir }) {
      const folder = join(dataDir, idOf(definition));
      if (!definition.startsWithData || !existsSync(folder)) return false;
      try {
        return readdirSync(folder).some((name) => name !== "LOCK" && name !== INVENTORY_FILE);
      } catch {
        // The service reports the problem with its folder.
        return true;
      }
    },
  };
}

/** What follows from a service's definition: its outline, ports, settings and endpoints. */
import { resolve } from "@std/path";
import { programName } from "../../_internal/cli/command_name.ts";
import { authorityOf } from "../../_internal/net/address.ts";
import { checkOptions, type Rule } from "../../_internal/options.ts";
import type { ServiceDescription, Settings, Site } from "./definition.ts";
import { ManagedService } from "./managed_service.ts";
import type { PortChoice } from "./ports.ts";
import { shellWord } from "./shell_word.ts";
import { reachableAddress } from "./reachable_address.ts";
import type { Endpoint, Service, ServiceContext } from "./service.ts";

/** The files that every store may have. */
const COMMON_ENTRY = /^(?:INVENTORY(?:\.new)?|LOCK|lock)$/;

/** A port of a service, with all its names. */
export interface NamedPort {
  /** The service's name, or the alias that stands for this port. */
  readonly name: string;
  /** Its key in `ports.json`. */
  readonly id: string;
  /** Its option without the dashes: `postgres-port`. */
  readonly flag: string;
  /** Its field in `StartArguments` and `DefaultServicesOptions`: `postgresPort`. */
  readonly field: string;
  /** Its key in the service's settings. */
  readonly setting: string;
  readonly defaultPort: number;
}

/** Returns a service's name in the data folder, in archives, in JSON and in metrics. */
export function idOf({ id, name }: ServiceDescription): string {
  return id ?? name;
}

/** Whether a service has a file of this name in its folder. */
export function isEntryOf({ backup }: ServiceDescription, name: string): boolean {
  return backup!.entries!.test(name.replace(/\.tmp$/, "")) || COMMON_ENTRY.test(name);
}

/** Returns the ports of a service. */
export function portsOf(definition: ServiceDescription): NamedPort[] {
  return (definition.ports ?? []).map((port, index) => {
    const { name = definition.name } = port;
    return {
      name,
      id: index === 0 ? idOf(definition) : name,
      flag: `${name}-port`,
      field: `${name}Port`,
      setting: index === 0 ? "port" : `${name}Port`,
      defaultPort: port.default,
    };
  });
}

/** Returns how a service chooses its ports. If the first is any, so is another that has no setting. */
export function portChoices(definition: ServiceDescription, settings: Settings): PortChoice[] {
  const otherwise = settings["port"] === 0 ? 0 : undefined;
  return portsOf(definition).map(({ name, id, flag, setting, defaultPort }, index) => ({
    name: id,
    displayName: name,
    port: settings[setting] as number | undefined ?? otherwise,
    defaultPort,
    option: `--${flag}`,
    ...definition.ports![index]!.yields && { yields: true },
  }));
}

/**
 * Returns the settings to go on with.
 *
 * @throws {TypeError} For a setting that the service lacks, or a value of the wrong type.
 */
export function checkSettings<Given extends object>(
  definition: ServiceDescription,
  settings: Given,
  owner = `${definition.factory}()`,
): Given {
  const rules: Record<string, Rule> = {};
  for (const { setting } of portsOf(definition)) rules[setting] = "port";
  for (const [name, { rule, isOnlyForTests }] of Object.entries(definition.settings ?? {})) {
    if (!isOnlyForTests) rules[name] = rule;
  }
  return checkOptions(owner, settings as Settings, rules) as Given;
}

/** Returns the members of a service that its definition gives. */
export function outlineOf(
  definition: ServiceDescription,
): Pick<Service, "name" | "displayName" | "title" | "description" | "isDemo" | "memoryShare"> {
  const { name, title, description, isDemo, memoryShare } = definition;
  return {
    name: idOf(definition),
    displayName: name,
    title,
    description,
    ...isDemo && { isDemo },
    ...memoryShare !== undefined && { memoryShare },
  };
}

/** Returns the console's URL, if the stack has one that listens. */
export function consoleUrlOf(services: readonly Service[]): string | undefined {
  return services.find(({ page }) => page?.path === "/")?.endpoints[0]?.url;
}

/** Returns how users reach a service that listens on these ports. */
export function siteOf(
  definition: ServiceDescription,
  context: ServiceContext,
  settings: Settings,
  [port = 0, secondPort = 0, thirdPort = 0]: readonly (number | undefined)[],
): Site {
  const hostname = reachableAddress(context.hostname);
  const hasPassword = context.access?.password !== undefined;
  return {
    hostname,
    port,
    address: authorityOf(hostname, port),
    secondAddress: authorityOf(hostname, secondPort),
    thirdAddress: authorityOf(hostname, thirdPort),
    folder: resolve(context.dataDir, idOf(definition)),
    settings,
    hasPassword,
    consoleUrl: consoleUrlOf(context.services),
    program: programName(),
    curl: hasPassword ? "curl -u admin" : "curl",
    quote: shellWord,
  };
}

/** A service whose names, settings, ports and endpoints come from its definition. */
export abstract class DefinedService<Options extends object = Settings> extends ManagedService {
  declare readonly name: string;
  declare readonly description: string;
  /** The settings, checked. */
  protected readonly options: Options;
  readonly #definition: ServiceDescription;

  /** @throws {TypeError} For a setting that the service lacks, or a value of the wrong type. */
  constructor(definition: ServiceDescription, options: Options = {} as Options) {
    super();
    Object.assign(this, outlineOf(definition));
    this.options = { ...checkSettings(definition, options) };
    this.#definition = definition;
  }

  /** Returns how it chooses its first port. */
  protected portChoice(): PortChoice {
    return portChoices(this.#definition, this.options as Settings)[0]!;
  }

  /** Returns its endpoints when it listens on these ports. */
  protected endpointsAt(context: ServiceContext, ...ports: number[]): Endpoint[] {
    const site = siteOf(this.#definition, context, this.options as Settings, ports);
    return this.#definition.endpoints?.(site) ?? [];
  }
}

/** The services that `start` runs, from its words, its options and the configuration file. */
import { existsSync } from "node:fs";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { CATALOG, findEntry } from "./catalog.ts";
import { needsConsole, type ServiceSettings } from "./load_services.ts";
import type { StartArguments } from "./_start_arguments.ts";

/** Loaded only if there is a file, with the YAML parser behind it. */
const CONFIG_READER = new URL("./_config_file.ts", import.meta.url);
const CONFIG_FILES = ["groundwork.yaml", "groundwork.yml"];

type Selection = Record<string, ServiceSettings>;

/** Returns the configuration file that is named, or else the one in the current folder. */
export function findConfigFile(named: string | undefined): string | undefined {
  return named ?? CONFIG_FILES.find((path) => existsSync(path));
}

function everything(): Selection {
  return Object.fromEntries(
    CATALOG.map(({ name, settings }) => [
      name,
      settings?.includes("samples") ? { samples: true } : {},
    ]),
  );
}

/** Returns the port that an option such as `sql-port` has set. */
function portOf(options: StartArguments, option: string): number | undefined {
  const field = option.replace(/-(.)/g, (_, letter) => letter.toUpperCase());
  return options[field as "port"];
}

/** Words choose among the services, and options override the file. */
export async function selectServices(options: StartArguments): Promise<Selection> {
  const path = findConfigFile(options.config);
  const file: Selection | undefined = path === undefined
    ? undefined
    : (await import(CONFIG_READER.href)).readConfigFile(path);
  const selection = options.services === undefined
    ? file ?? everything()
    : Object.fromEntries(options.services.map((name) => [name, file?.[name] ?? {}]));
  if (needsConsole(Object.keys(selection).map((name) => findEntry(name)!))) {
    selection["console"] ??= file?.["console"] ?? {};
  }
  const isAnywhere = [options.port, options.filesPort, options.redisPort].includes(0);
  for (const { name, word, portOption } of CATALOG) {
    if (portOption === undefined) continue;
    const [given, settings] = [portOf(options, portOption), selection[name]];
    if (settings === undefined) {
      if (given === undefined) continue;
      throw new UsageError(`--${portOption} sets the port of ${word}, which is not being started`);
    }
    const follows = isAnywhere && !["console", "files", "redis"].includes(name);
    const port = given ?? settings.port ?? (follows ? 0 : undefined);
    if (port !== undefined) selection[name] = { ...settings, port };
  }
  if (options.kafkaPort === undefined) return selection;
  if (selection["broker"] === undefined) {
    throw new UsageError("--kafka-port sets a port of broker, which is not being started");
  }
  return { ...selection, broker: { ...selection["broker"], kafkaPort: options.kafkaPort } };
}

/** `groundwork.yaml`: the services of a project, with their ports, databases and first-start scripts. */
import { dirname, resolve } from "@std/path";
import { parse } from "@std/yaml";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { didYouMean } from "../../_internal/did_you_mean.ts";
import { decodeText } from "../../_internal/text_file.ts";
import { checkSettings, entryOf, type ServiceSettings } from "./load_services.ts";

/** Returns the settings by service name. Paths start in the file's folder. */
export function readConfigFile(path: string): Record<string, ServiceSettings> {
  try {
    return servicesOf(parseYaml(decodeText(Deno.readFileSync(path), path).text), dirname(path));
  } catch (error) {
    const reason = error instanceof Deno.errors.NotFound
      ? "there is no such file"
      : (error as Error).message;
    throw new UsageError(`Cannot read ${path}: ${reason}`);
  }
}

/** The parser reports both invisible mistakes as bad indentation, often on another line. */
function parseYaml(text: string): unknown {
  try {
    return parse(text);
  } catch (error) {
    const line = text.split("\n").findIndex((line) => /^ *\t|\u00a0/.test(line)) + 1;
    if (line === 0) throw error;
    throw new Error(`line ${line} has a tab or a no-break space, where YAML needs plain spaces`);
  }
}

function isMapping(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && value.constructor === Object;
}

function servicesOf(document: unknown, folder: string): Record<string, ServiceSettings> {
  if (!isMapping(document)) throw new Error('it must begin with "services:"');
  const { services, ...rest } = document;
  for (const key of Object.keys(rest)) {
    const hint = didYouMean(key, ["services"]) || ' The only key at the top is "services".';
    throw new Error(`unknown key ${JSON.stringify(key)}.${hint}`);
  }
  const named: [string, unknown][] = Array.isArray(services)
    ? services.map((word) => [typeof word === "string" ? word : JSON.stringify(word), null])
    : Object.entries(isMapping(services) ? services : {});
  if (named.length === 0) throw new Error('"services" must name at least one service');
  const result: Record<string, ServiceSettings> = {};
  for (const [word, given] of named) {
    const entry = entryOf(word);
    if (entry.name in result) throw new Error(`the service ${entry.word} is named twice`);
    if (given !== null && !isMapping(given)) {
      throw new Error(`the settings of ${word} must be keys with values, such as "port: 5000"`);
    }
    const settings = checkSettings(entry, withLists(given ?? {}));
    const init = settings.init?.map((script) => resolve(folder, script));
    const config = settings.config && resolve(folder, settings.config);
    result[entry.name] = { ...settings, ...(init && { init }), ...(config && { config }) };
  }
  return result;
}

/** A single name stands for a list of one. */
function withLists(settings: Record<string, unknown>): ServiceSettings {
  const isSingle = (key: string, value: unknown) =>
    (key === "init" || key === "databases") && typeof value === "string";
  return Object.fromEntries(
    Object.entries(settings).map(([key, value]) => [key, isSingle(key, value) ? [value] : value]),
  );
}

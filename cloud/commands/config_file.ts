/** `groundwork.yaml`: the services of a project, with their ports, databases and first-start scripts. */
import { dirname } from "@std/path";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { didYouMean } from "../../_internal/did_you_mean.ts";
import { isPlainObject } from "../../_internal/records.ts";
import { decodeText, TextEncodingError } from "../../_internal/decode_text.ts";
import { readYaml } from "../../servers/common/yaml/read.ts";
import { serviceNamed } from "../services/catalog.ts";
import { readSelection, type Selection } from "../services/load_services.ts";
import type { Settings } from "../stack/definition.ts";
import { resolveSettings } from "../stack/resolve_settings.ts";

/** Returns the services with their settings. Paths start in the file's folder. */
export function readConfigFile(path: string): Selection {
  try {
    return servicesOf(readYaml(decodeText(Deno.readFileSync(path), path)), dirname(path));
  } catch (error) {
    if (error instanceof TextEncodingError) throw new UsageError(error.message);
    const reason = error instanceof Deno.errors.NotFound
      ? "there is no such file"
      : (error as Error).message;
    throw new UsageError(`Cannot read ${path}: ${reason}`);
  }
}

function servicesOf(document: unknown, folder: string): Selection {
  if (!isPlainObject(document)) throw new Error('it must begin with "services:"');
  const { services, ...rest } = document;
  for (const key of Object.keys(rest)) {
    const hint = didYouMean(key, ["services"]) || ' The only key at the top is "services".';
    throw new Error(`unknown key ${JSON.stringify(key)}.${hint}`);
  }
  const named: [string, unknown][] = Array.isArray(services)
    ? services.map((word) => [typeof word === "string" ? word : JSON.stringify(word), null])
    : Object.entries(isPlainObject(services) ? services : {});
  if (named.length === 0) throw new Error('"services" must name at least one service');
  return readSelection(named.map(([word, given]) => [word, settingsOf(word, given ?? {}, folder)]));
}

function settingsOf(word: string, given: unknown, folder: string): Settings {
  const definition = serviceNamed(word);
  if (!isPlainObject(given)) {
    throw new Error(`the settings of ${word} must be keys with values, such as "port: 5000"`);
  }
  return resolveSettings(definition, given, folder);
}

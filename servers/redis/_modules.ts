/** Modules. The only one is RedisJSON, which is built in: its code loads when a server needs it. */
import type { Client } from "./_client.ts";
import type { CommandTable } from "./_command.ts";
import type { Config } from "./_config.ts";
import type { Db } from "./_db.ts";
import { JsonValue } from "./data/json.ts";

/** The name of RedisJSON for clients. */
export const JSON_MODULE = "ReJSON";

/** The parts of the engine that say which modules it has. */
interface ModulesHost {
  readonly commands: CommandTable;
  readonly config: Config;
}

/** The other families of commands in Redis Stack and Redis 8. */
const MISSING_FAMILIES: readonly { names: RegExp; title: string }[] = [
  { names: /^_?ft\./i, title: "search (FT.*) is" },
  { names: /^ts\./i, title: "time series (TS.*) are" },
  {
    names: /^(?:bf|cf|cms|topk|tdigest)\./i,
    title: "Bloom filters and other sketches (BF.*, CF.*, CMS.*, TOPK.*, TDIGEST.*) are",
  },
  {
    names: /^v(?:add|card|dim|emb|[gs]etattr|info|ismember|links|randmember|range|rem|sim)$/i,
    title: "vector sets are",
  },
];

/** Tells whether any key is a JSON document. It looks at every key. */
export function holdsJson(dbs: readonly Db[]): boolean {
  return dbs.some((db) => db.dict.values.some((value) => value instanceof JsonValue));
}

/** Says why a server lacks a command that usually comes with JSON or with its version, or returns undefined. */
export function whyMissing({ commands, config }: ModulesHost, name: string): string | undefined {
  const family = MISSING_FAMILIES.find(({ names }) => names.test(name));
  if (family === undefined) return undefined;
  if (commands.hasJson) {
    return `${family.title} not supported. The only module of this server is JSON`;
  }
  return config.version.has("8.0") ? `${family.title} not supported` : undefined;
}

/** Returns the version of RedisJSON whose replies the commands have: 2.8.9 or 8.2.11. */
function jsonVersion({ isRedisStack }: Config): number {
  return isRedisStack ? 20_809 : 80_211;
}

/** Writes the list of modules, for MODULE LIST and HELLO. */
export function listModules(client: Client, { commands, config }: ModulesHost): void {
  client.array(Number(commands.hasJson));
  if (!commands.hasJson) return;

  client.map(4);
  client.field("name", JSON_MODULE);
  client.field("ver", jsonVersion(config));
  client.field("path", "rejson.so");
  client.bulk("args");
  client.array(0);
}

/** Returns the section of INFO. */
export function modulesInfo({ commands, config }: ModulesHost): Record<string, string> {
  const module = `name=${JSON_MODULE},ver=${
    jsonVersion(config)
  },api=1,filters=0,usedby=[],using=[],options=[]`;
  return commands.hasJson ? { module } : {};
}

// The output plugins by name.
import { SqlError } from "../sql_error.ts";
import { Decoderbufs } from "./decoderbufs.ts";
import { Pgoutput } from "./pgoutput.ts";
import type { PluginClass } from "./plugin.ts";
import { TestDecoding } from "./text_decoding.ts";
import { Wal2json } from "./wal2json.ts";

const PLUGINS = new Map<string, PluginClass>([
  ["pgoutput", Pgoutput],
  ["test_decoding", TestDecoding],
  ["wal2json", Wal2json],
  ["decoderbufs", Decoderbufs],
]);

export function findPlugin(name: string): PluginClass {
  const plugin = PLUGINS.get(name);
  if (plugin) return plugin;
  throw new SqlError("58P01", `could not access file "${name}": No such file or directory`, {
    hint: `The output plugins are ${[...PLUGINS.keys()].join(", ")}.`,
  });
}

import { loadUsers } from "./acl/file.ts";
import { Cluster } from "./cluster/cluster.ts";
import { adaptCommands } from "./cluster/commands.ts";
import { registerCommands } from "./commands/register.ts";
import { checkServerOptions, configure } from "./_configure.ts";
import { Engine } from "./_engine.ts";
import type { RedisServerOptions } from "./options.ts";
import { Persistence } from "./persistence/persistence.ts";

/**
 * Loads a server's files as a start does, without listening or connecting to anything.
 *
 * @throws {Error} The reason for which a start would refuse them.
 */
export async function checkStart(options: RedisServerOptions): Promise<void> {
  const config = configure(checkServerOptions(options));
  const engine = new Engine(config);
  const { commands } = engine;
  registerCommands(engine);
  commands.keepJson((await import("./json/commands.ts")).JSON_COMMANDS);
  commands.enableJson();
  for (const [from, to] of config.renames) commands.rename(from, to);
  loadUsers(engine);

  const persistence = new Persistence(engine, true);
  try {
    if (config.yes("cluster-enabled")) {
      engine.cluster = new Cluster(engine, true);
      adaptCommands(commands, engine.cluster);
    }
    persistence.open(undefined, options.dataDir !== undefined);
    engine.cluster?.open();
  } finally {
    persistence.close();
    await engine.cluster?.close();
  }
}

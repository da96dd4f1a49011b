/**
 * The parts of `git gc` that lock no ref, so that pushes can go on meanwhile.
 *
 * @module
 */
import { decodeText } from "../_bytes.ts";
import { Cli } from "../commands/cli.ts";
import { run as commitGraph } from "../commands/commit_graph.ts";
import { run as prune } from "../commands/prune.ts";
import { run as repack } from "../commands/repack.ts";
import { Repository } from "../repository.ts";
import { promisorRemotes } from "../verbs/promisor.ts";
import type { PackRequest } from "./_housekeeper.ts";

/** Writes the commit-graph with changed-path filters, unless the settings turn it off. */
function writeFilters(cli: Cli): number {
  const isWanted = cli.config.bool("core.commitgraph", true) &&
    cli.config.bool("gc.writecommitgraph", true);
  // A partial clone would have to fetch every tree.
  if (!isWanted || promisorRemotes(cli).length > 0) return 0;
  return commitGraph(cli, ["write", "--reachable", "--changed-paths"]);
}

/** Packs a repository, prunes what is older than `expiry` and writes filters; returns the exit code. */
export function packRepository({ gitDirectory, expiry, sharing }: PackRequest): number {
  const overrides: [string, string][] = sharing ? [["core.sharedrepository", sharing]] : [];

  // Not through `main()`: it sets variables and the working directory, which all threads share.
  const cli = new Cli({ overrides, noPager: true, paginate: false });
  cli.adopt(Repository.open(decodeText(gitDirectory), { overrides }));
  try {
    const code = repack(cli, ["-A", "-d", "-l", "-q"]);
    cli.reopen();
    return code || prune(cli, ["--expire", expiry]) || writeFilters(cli);
  } finally {
    cli.close();
  }
}

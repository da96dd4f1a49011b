/**
 * The parts of `git gc` that lock no ref, so that pushes can go on meanwhile.
 *
 * @module
 */
import { decodeText } from "../_bytes.ts";
import { shallowCommits } from "../merge_base.ts";
import { Repository } from "../repository.ts";
import { Context } from "../verbs/context.ts";
import { runSteps } from "../history/steps.ts";
import { prune } from "../verbs/packing/prune.ts";
import { announcePacks, repack } from "../verbs/packing/repack.ts";
import { tipsOf, writeGraph } from "../verbs/packing/write_graph.ts";
import { promisorRemotes } from "../verbs/promisor.ts";
import type { PackRequest } from "./_housekeeper.ts";

/** Writes the commit-graph with changed-path filters, unless the settings turn it off. */
function writeFilters(context: Context): void {
  const { config, repo } = context;
  const isWanted = config.bool("core.commitgraph", true) &&
    config.bool("gc.writecommitgraph", true);
  // A partial clone would have to fetch every tree.
  if (!isWanted || promisorRemotes(context).length > 0) return;
  if (shallowCommits(repo.objects).size > 0) return;

  repo.objects.setReplacements(undefined);
  writeGraph(repo, tipsOf(repo), { directory: repo.objects.directory, changedPaths: true });
}

/** Packs a repository, prunes what is older than `expiry` and writes filters. */
export function packRepository({ gitDirectory, expiry, sharing }: PackRequest): void {
  const overrides: [string, string][] = sharing ? [["core.sharedrepository", sharing]] : [];

  // Adopted, since looking for it would change the working directory, which all threads share.
  const context = new Context({ overrides, noPager: true, paginate: false });
  context.adopt(Repository.open(decodeText(gitDirectory), { overrides }));
  try {
    runSteps(
      repack(context, { all: true, loosenUnreachable: true, deleteRedundant: true, local: true }),
    );
    announcePacks(context);

    context.reopen();
    runSteps(prune(context, { expire: expiry }));
    writeFilters(context);
  } finally {
    context.close();
  }
}

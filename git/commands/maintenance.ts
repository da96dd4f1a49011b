/**
 * `git maintenance`: runs housekeeping tasks.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, subcommandError } from "../verbs/option_parser.ts";
import { run as commitGraph } from "./commit_graph.ts";
import { run as gc } from "./gc.ts";
import { run as packRefs } from "./pack_refs.ts";
import { run as repack } from "./repack.ts";

const OPTIONS: OptionSpecs = [
  { names: ["auto"] },
  { names: ["schedule"], kind: "value", unread: "refused" },
  { names: ["quiet"] },
  { names: ["task"], kind: "list" },
];

/** `git maintenance run` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git maintenance SUBCOMMAND [options]";
  const [word, ...rest] = args;
  if (word !== "run") throw subcommandError(word, usage);
  const o = parseOptions(cli, rest, OPTIONS, usage);
  for (const task of o.list("task").length > 0 ? o.list("task") : ["gc"]) {
    if (task === "gc") {
      const code = await gc(cli, [
        ...(o.flag("auto") ? ["--auto"] : []),
        ...(o.flag("quiet") ? ["-q"] : []),
      ]);
      if (code !== 0) return code;
    } else if (task === "pack-refs") packRefs(cli, ["--all", "--prune"]);
    else if (task === "loose-objects") await repack(cli, ["-d", "-q"]);
    else if (task === "incremental-repack") await repack(cli, ["-d", "-q"]);
    else if (task === "commit-graph") {
      if (cli.config.bool("core.commitgraph", true)) {
        await commitGraph(cli, ["write", "--reachable"]);
      }
    } else throw new Exit(129, `error: There is no task '${task}'\n`);
  }
  return 0;
}

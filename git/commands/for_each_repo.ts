/**
 * `git for-each-repo`: runs a command in each repository that a setting lists.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { canonicalKey, expandHome } from "../config.ts";
import { mustRun } from "../verbs/nested.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

/** `git for-each-repo` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(
    cli,
    args,
    [{ names: ["config"], kind: "value" }],
    "git for-each-repo --config=KEY [--] COMMAND...",
    { stopAtArgument: true },
  );
  for (
    const path of cli.config.all(
      canonicalKey(
        o.text("config") ?? die("Name the setting that lists the repositories with --config"),
      ),
    )
  ) await mustRun(cli, o.rest, { at: expandHome(path, cli.env.get("HOME")) });
  return 0;
}

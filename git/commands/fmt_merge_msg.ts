/**
 * `git fmt-merge-msg`: the message of a merge of `FETCH_HEAD`.
 *
 * @module
 */
import { currentBranch } from "../revision.ts";
import type { ByteString } from "../_bytes.ts";
import {
  fetchedHeads,
  logLength,
  mergeLog,
  mergeTitle,
  tagMessages,
} from "../verbs/merging/merge_message.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { independentOf } from "../merge_base.ts";

const OPTIONS: OptionSpecs = [
  { names: ["summary", "log"], kind: "optional" },
  { names: ["m", "message"], kind: "value" },
  { names: ["F", "file"], kind: "value" },
  { names: ["into-name"], kind: "value" },
];

/** `git fmt-merge-msg` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git fmt-merge-msg [options] < FETCH_HEAD",
  );
  const fetched = fetchedHeads(cli, cli.readArgument(o.text("file") ?? "-"));
  const ids = fetched.map(({ id }) => id);
  const tips = new Set(independentOf(cli.repo.objects, ids.concat(cli.repo.head() ?? [])));
  const heads = fetched.filter(({ id }) => tips.has(id));
  if (heads.length === 0) return 0;
  const title = mergeTitle(cli, heads, o.text("into-name") ?? currentBranch(cli.repo));
  cli.out(
    (o.given("message") ? `${o.text("message")}\n` : title) + tagMessages(cli, heads) +
      mergeLog(cli, heads, logLength(cli, o.optional("log"))),
  );
  return 0;
}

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
  mentionedHeads,
  mergeLog,
  mergeTitle,
  tagMessages,
} from "../verbs/merging/merge_message.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";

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
  const heads = mentionedHeads(cli, fetched);
  if (heads.length === 0) return 0;
  const title = mergeTitle(cli, heads, o.text("into-name") ?? currentBranch(cli.repo));
  cli.out(
    (o.given("message") ? `${o.text("message")}\n` : title) + tagMessages(cli, heads) +
      mergeLog(cli, heads, logLength(cli, o.optional("log"))),
  );
  return 0;
}

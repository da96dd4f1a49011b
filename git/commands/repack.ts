/**
 * `git repack`: combines objects into packs.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { run as multiPackIndex } from "./multi_pack_index.ts";
import { runPaced } from "../history/steps.ts";
import { announcePacks, repack } from "../verbs/packing/repack.ts";

const OPTIONS: OptionSpecs = [
  { names: ["a"] },
  { names: ["A"] },
  { names: ["cruft"], unread: "refused" },
  { names: ["d"] },
  { names: ["depth"], kind: "value" },
  { names: ["f"] },
  { names: ["F"] },
  { names: ["keep-pack"], kind: "list" },
  { names: ["k", "keep-unreachable"] },
  { names: ["l", "local"] },
  { names: ["n"] },
  { names: ["pack-kept-objects"] },
  { names: ["q", "quiet"] },
  { names: ["threads"], kind: "value", unread: "harmless" },
  { names: ["unpack-unreachable"], kind: "value" },
  { names: ["window"], kind: "value" },
  { names: ["window-memory"], kind: "value", unread: "harmless" },
  { names: ["b", "write-bitmap-index"], unread: "harmless" },
  { names: ["m", "write-midx"] },
];

/** `git repack` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git repack [options]",
  );
  await runPaced(
    repack(cli, {
      all: o.flag("a") || o.flag("A"),
      deleteRedundant: o.flag("d"),
      depth: o.text("depth"),
      keepPacks: o.list("keep-pack"),
      keepUnreachable: o.flag("keep-unreachable"),
      local: o.flag("local"),
      loosenUnreachable: o.flag("A"),
      packKeptObjects: o.flag("pack-kept-objects"),
      quiet: o.flag("quiet"),
      reuseDeltas: !o.flag("f") && !o.flag("F"),
      reuseObjects: !o.flag("F"),
      unpackUnreachable: o.text("unpack-unreachable"),
      window: o.text("window"),
    }),
    undefined,
  );
  if (o.flag("write-midx")) indexAllPacks(cli);
  if (!o.flag("n")) announcePacks(cli);
  return 0;
}

/** Writes the multi-pack index, if the repository has packs of its own. */
function indexAllPacks(cli: Cli): void {
  const { objects } = cli.reopen();
  const hasPacks = objects.packs().some(({ path }) => path.startsWith(`${objects.directory}/`));
  if (hasPacks) multiPackIndex(cli, ["write"]);
}

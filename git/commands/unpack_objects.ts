/**
 * `git unpack-objects`: turns a pack into loose objects.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { LinkChecker } from "../objects/fsck.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { indexPack } from "../objects/index_pack.ts";
import { MemorySource, PackFile } from "../objects/pack_file.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";

const OPTIONS: OptionSpecs = [
  { names: ["n"] },
  { names: ["q"], unread: "harmless" },
  { names: ["r"], unread: "refused" },
  { names: ["strict"], kind: "optional" },
  { names: ["max-input-size"], kind: "value", unread: "refused" },
];

/** `git unpack-objects` */
export function run(cli: Cli, args: ByteString[]): number {
  cli.findRepository()?.objects.setReplacements(undefined);
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git unpack-objects [options] < PACK",
  );
  const { repo } = cli;
  const links = o.given("strict") ? new LinkChecker(repo.algorithm) : undefined;
  const source = new MemorySource(cli.readStdin());
  const indexed = indexPack(source, repo.algorithm, {
    store: repo.objects,
    strict: o.given("strict"),
    ...(links === undefined
      ? {}
      : { inspect: (id, type, data): void => links.add(id, type, data) }),
  });
  links?.finish((id) => repo.objects.describe(id));
  if (o.flag("n")) return 0;
  const pack = new PackFile(source, repo.algorithm);
  const offsets = new Map<ObjectId, number>();
  for (let i = 0; i < indexed.count; i++) offsets.set(indexed.id(i), indexed.offsets[i]!);
  // Commits and tags go last: what is found by them is complete.
  const order = Array.from({ length: indexed.count }, (_, i) => i).sort((a, b) =>
    Number(indexed.type(a) === "commit" || indexed.type(a) === "tag") -
    Number(indexed.type(b) === "commit" || indexed.type(b) === "tag")
  );
  for (const i of order) {
    const object = pack.read(
      indexed.offsets[i]!,
      (id) => offsets.get(id) ?? repo.objects.read(id),
    );
    repo.objects.write(indexed.type(i), object.data);
  }
  return 0;
}

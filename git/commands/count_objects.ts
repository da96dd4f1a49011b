/**
 * `git count-objects`: counts objects and their size.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { stat } from "../_files.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

const BLOCK_BYTES = 512;

function kibibytes(paths: ByteString[], bytesOf: (info: Deno.FileInfo) => number): number {
  const files = paths.flatMap((path) => stat(path) ?? []);
  return Math.floor(files.reduce((sum, info) => sum + bytesOf(info), 0) / 1024);
}

/** The figures that only `--verbose` shows, by their names in git-count-objects(1). */
function packFigures({ repo: { objects } }: Cli, loose: string[]): Record<string, number> {
  const packs = objects.holdPacks();
  const local = packs.filter(({ path }) => path.startsWith(`${objects.directory}/`));
  return {
    "in-pack": local.reduce((sum, { index }) => sum + index.count, 0),
    "packs": local.length,
    "size-pack": kibibytes(
      local.flatMap(({ path }) => [`${path}.idx`, `${path}.pack`]),
      ({ size }) => size,
    ),
    "prune-packable": loose.filter((id) => packs.some((pack) => pack.find(id) >= 0)).length,
    "garbage": 0,
    "size-garbage": 0,
  };
}

/** `git count-objects` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [{ names: ["v", "verbose"] }, { names: ["H", "human-readable"], unread: "harmless" }],
    "git count-objects [options]",
  );
  const { objects } = cli.repo;
  const loose = [...objects.looseIds(true)];
  const looseSize = kibibytes(
    loose.map((id) => `${objects.directory}/${id.slice(0, 2)}/${id.slice(2)}`),
    ({ blocks }) => (blocks ?? 0) * BLOCK_BYTES,
  );

  const report = o.flag("verbose")
    ? Object.entries({ count: loose.length, size: looseSize, ...packFigures(cli, loose) }).map((
      figure,
    ) => figure.join(": "))
    : [`${loose.length} objects, ${looseSize} kilobytes`];
  cli.out(joinLines(report));
  return 0;
}

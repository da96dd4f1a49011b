/**
 * `git count-objects`: counts objects and their size.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { listDirectory, stat } from "../_files.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

const BLOCK_BYTES = 512;
const PACK_FILE = /^(?<stem>.*)\.(?:pack|idx|rev|bitmap|keep|promisor|mtimes)$/s;

function kibibytes(paths: ByteString[], bytesOf: (info: Deno.FileInfo) => number): number {
  const files = paths.flatMap((path) => stat(path) ?? []);
  return Math.floor(files.reduce((sum, info) => sum + bytesOf(info), 0) / 1024);
}

/** The files among the objects that are neither a loose object nor part of a whole pack. */
function garbageFiles({ repo: { objects, algorithm } }: Cli): ByteString[] {
  const namesIn = (folder: ByteString) =>
    listDirectory(`${objects.directory}/${folder}`).map(({ name }) => name);

  const objectName = new RegExp(`^[0-9a-f]{${algorithm.zero.length - 2}}$`);
  const amongLoose = namesIn(".").filter((folder) => /^[0-9a-f]{2}$/.test(folder)).flatMap((
    folder,
  ) => namesIn(folder).filter((name) => !objectName.test(name)).map((name) => `${folder}/${name}`));

  const packFiles = new Set(namesIn("pack"));
  const amongPacks = [...packFiles].filter((name) => {
    if (name.startsWith("multi-pack-index")) return false;
    const stem = PACK_FILE.exec(name)?.groups?.["stem"];
    return stem === undefined || !packFiles.has(`${stem}.pack`) || !packFiles.has(`${stem}.idx`);
  }).map((name) => `pack/${name}`);

  return [...amongLoose, ...amongPacks].map((path) => `${objects.directory}/${path}`);
}

/** The figures that only `--verbose` shows, by their names in git-count-objects(1). */
function packFigures(cli: Cli, loose: string[]): Record<string, number> {
  const { objects } = cli.repo;
  const garbage = garbageFiles(cli);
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
    "garbage": garbage.length,
    "size-garbage": kibibytes(garbage, ({ size }) => size),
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

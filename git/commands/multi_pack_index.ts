/**
 * `git multi-pack-index`: writes and verifies the index of all packs.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { removeFile, stat, writeFileAtomically } from "../_files.ts";
import { GitError } from "../errors.ts";
import type { Pack } from "../objects/file_object_store.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import {
  formatMultiPackIndex,
  type MultiPackEntry,
  MultiPackIndex,
} from "../objects/multi_pack_index.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, subcommandError } from "../verbs/option_parser.ts";

const MIDX_USAGE = "git multi-pack-index [options] (write | verify | expire)";

const OPTIONS: OptionSpecs = [
  { names: ["batch-size"], kind: "value", unread: "harmless" },
  { names: ["bitmap"], unread: "harmless" },
  { names: ["object-dir"], kind: "value" },
  { names: ["preferred-pack"], kind: "value" },
  { names: ["progress"], unread: "harmless" },
  { names: ["refs-snapshot"], kind: "value", unread: "harmless" },
  { names: ["stdin-packs"] },
];

/**
 * Inverts the stored index. `inspect` gets each pack's name, with the positions of the entries that
 * point into it; its results are joined.
 */
function surveyPacks(
  { repo }: Cli,
  directory: ByteString,
  inspect: (name: ByteString, positions: number[], index: MultiPackIndex) => ByteString[],
): ByteString[] {
  const index = MultiPackIndex.open(directory, repo.algorithm);
  if (index === undefined) return [];
  try {
    index.verify(repo.algorithm);
    const shares = index.packs.map((): number[] => []);
    for (let at = 0; at < index.count; at++) {
      const share = shares[index.at(at).pack];
      if (!share) {
        throw new GitError("corrupt", `The multi-pack-index has no pack for ${index.id(at)}`);
      }
      share.push(at);
    }
    return index.packs.flatMap((name, number) =>
      inspect(name.replace(/\.idx$/, ""), shares[number]!, index)
    );
  } finally {
    index.close();
  }
}

function packsIn({ repo }: Cli, directory: ByteString): Pack[] {
  return repo.objects.holdPacks().filter(({ path }) => path.startsWith(`${directory}/pack/`));
}

/** How often a verification starts again because a repack has run meanwhile. */
const MAX_RETRIES = 10;

/** The entries of the stored index that disagree with the packs. */
function misplacedObjects(cli: Cli, directory: ByteString): ByteString[] {
  const packs = packsIn(cli, directory);
  return surveyPacks(cli, directory, (name, positions, index) => {
    const pack = packs.find((pack) => pack.name === `${name}.pack`);
    const wrong = positions.filter((at) => pack?.find(index.id(at)) !== index.at(at).offset);
    return wrong.slice(0, pack ? undefined : 1).map((at) =>
      `${index.id(at)} in ${pack ? "" : "the missing "}${name}`
    );
  });
}

/** `git multi-pack-index` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, MIDX_USAGE);
  const [command] = o.rest;
  const { repo } = cli;
  const store = repo.objects;
  const directory = o.text("object-dir") ?? store.directory;
  const path = `${directory}/pack/multi-pack-index`;
  switch (command) {
    case "write": {
      let packs = packsIn(cli, directory);
      if (o.flag("stdin-packs")) {
        const wanted = new Set([...cli.stdinLines()].map((line) => line.replace(/\.idx$/, "")));
        packs = packs.filter((pack) => wanted.has(pack.name.replace(/\.pack$/, "")));
      }
      if (packs.length === 0) return cli.error("The repository has no packs");
      const preferred = o.text("preferred-pack")?.replace(/\.(idx|pack)$/, "");
      const named = packs.map((pack) => ({
        pack,
        name: pack.name.replace(/\.pack$/, ".idx"),
      })).sort((a, b) => (a.name < b.name ? -1 : 1));
      const entries = new Map<ObjectId, MultiPackEntry & { modified: number }>();
      named.forEach(({ pack, name }, number) => {
        const first = name === `${preferred}.idx`;
        const modified = first ? Infinity : pack.modified;
        for (let i = 0; i < pack.index.count; i++) {
          const id = pack.index.id(i);
          const known = entries.get(id);
          // The newest pack has the object.
          if (known === undefined || modified > known.modified) {
            entries.set(id, { id, pack: number, offset: pack.index.offset(i), modified });
          }
        }
      });
      writeFileAtomically(
        path,
        formatMultiPackIndex(
          named.map(({ name }) => name),
          [...entries.values()],
          repo.algorithm,
        ),
        { mode: 0o444 },
      );
      return 0;
    }
    case "verify":
      try {
        let problems = misplacedObjects(cli, directory);
        for (let retries = 0; retries < MAX_RETRIES; retries++) {
          if (problems.length === 0 || !store.refresh()) break;
          problems = misplacedObjects(cli, directory);
        }
        for (const place of problems) cli.error(`The multi-pack-index misplaces ${place}`);
        return problems.length > 0 ? 1 : 0;
      } catch (error) {
        if (error instanceof GitError) return cli.error(error.message);
        throw error;
      }
    case "expire": {
      const idle = surveyPacks(
        cli,
        directory,
        (name, { length }) => length > 0 ? [] : [`${directory}/pack/${name}`],
      );
      if (idle.length === 0) return 0;

      const files = idle.filter((base) => !stat(`${base}.keep`))
        .flatMap((base) => ["idx", "pack", "rev", "mtimes"].map((ending) => `${base}.${ending}`));
      for (const file of [path, ...files]) removeFile(file);
      store.refresh();
      return run(cli, ["write"]);
    }
    default:
      throw subcommandError(command, MIDX_USAGE);
  }
}

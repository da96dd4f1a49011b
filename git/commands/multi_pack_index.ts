/**
 * `git multi-pack-index`: writes and verifies the index of all packs.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { removeFile, stat, writeFileAtomically } from "../_files.ts";
import { GitError } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import {
  formatMultiPackIndex,
  type MultiPackEntry,
  MultiPackIndex,
} from "../objects/multi_pack_index.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, subcommandError } from "./_options.ts";

const MIDX_USAGE = "git multi-pack-index [options] (write | verify | expire)";

const OPTIONS: OptionSpecs = [
  { names: ["object-dir"], kind: "value" },
  { names: ["progress"], unread: "harmless" },
  { names: ["preferred-pack"], kind: "value" },
  { names: ["bitmap"], unread: "harmless" },
  { names: ["stdin-packs"] },
  { names: ["refs-snapshot"], kind: "value", unread: "harmless" },
  { names: ["batch-size"], kind: "value", unread: "harmless" },
];

/** `git multi-pack-index` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, MIDX_USAGE);
  const [command] = o.rest;
  const { repo } = cli;
  const store = repo.objects;
  const directory = o.text("object-dir") ?? store.directory;
  const path = `${directory}/pack/multi-pack-index`;
  const own = (): typeof packs =>
    store.packs().filter((pack) => pack.path.startsWith(`${directory}/pack/`));
  let packs = [...store.packs()];
  switch (command) {
    case "write": {
      packs = own();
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
        const index = MultiPackIndex.open(directory, repo.algorithm);
        if (index === undefined) return 0;
        index.verify(repo.algorithm);
        const byName = new Map(own().map((pack) => [pack.name.replace(/\.pack$/, ".idx"), pack]));
        let failed = 0;
        for (let i = 0; i < index.count; i++) {
          const { pack, offset } = index.at(i);
          const file = byName.get(index.packs[pack]!);
          if (file === undefined) {
            failed = cli.error(`Cannot open pack number ${pack} of the multi-pack-index`);
            break;
          }
          if (file.find(index.id(i)) !== offset) {
            failed = cli.error(`The multi-pack-index has the wrong offset for ${index.id(i)}`);
          }
        }
        index.close();
        return failed;
      } catch (error) {
        if (error instanceof GitError) return cli.error(error.message);
        throw error;
      }
    case "expire": {
      const index = MultiPackIndex.open(directory, repo.algorithm);
      if (index === undefined) return 0;
      const used = new Set<number>();
      for (let i = 0; i < index.count; i++) used.add(index.at(i).pack);
      const unused = index.packs.filter((_, i) => !used.has(i));
      index.close();
      if (unused.length === 0) return 0;
      for (const name of unused) {
        const base = `${directory}/pack/${name.replace(/\.idx$/, "")}`;
        if (stat(`${base}.keep`) !== undefined) continue;
        for (const extension of ["idx", "pack", "rev", "mtimes"]) {
          removeFile(`${base}.${extension}`);
        }
      }
      removeFile(path);
      store.refresh();
      return run(cli, ["write"]);
    }
    default:
      throw subcommandError(command, MIDX_USAGE);
  }
}

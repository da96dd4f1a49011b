/**
 * `git verify-pack`: checks packs.
 *
 * @module
 */
import { type ByteString, toHex } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { type ObjectId, SHA1 } from "../objects/hash_algorithm.ts";
import { indexPack } from "../objects/index_pack.ts";
import { PACK_TYPES, PackFile, WindowedFile } from "../objects/pack_file.ts";
import { PackIndex } from "../objects/pack_index.ts";
import { objectFormat } from "./_object_format.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

/** `git verify-pack` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [
      { names: ["v", "verbose"] },
      { names: ["s", "stat-only"] },
      { names: ["object-format"], kind: "value" },
    ],
    "git verify-pack [options] [--] PACK...",
  );
  const algorithm = objectFormat(o) ?? cli.findRepository()?.algorithm ?? SHA1;
  let failed = 0;
  for (const name of o.rest) {
    const base = cli.fileArgument(name).replace(/\.(idx|pack)$/, "");
    try {
      const source = new WindowedFile(`${base}.pack`);
      try {
        const index = PackIndex.open(`${base}.idx`, algorithm);
        try {
          if (!index.verify()) throw new GitError("corrupt", "index is damaged");
          const { entries, types, checksum } = indexPack(
            source,
            algorithm,
            cli.findRepository() === undefined ? {} : { store: cli.repo.objects },
          );
          if (toHex(checksum) !== toHex(index.packChecksum()) || entries.length !== index.count) {
            throw new GitError("corrupt", "index does not belong to the pack");
          }
          for (const entry of entries) {
            const at = index.find(entry.id);
            if (
              at < 0 || index.offset(at) !== entry.offset ||
              (index.version === 2 && index.crc(at) !== entry.crc)
            ) throw new GitError("corrupt", `index is wrong about ${entry.id}`);
          }
          if (o.flag("verbose") || o.flag("stat-only")) {
            showChains(cli, new PackFile(source, algorithm), entries, types, o.flag("stat-only"));
          }
        } finally {
          index.close();
        }
      } finally {
        source.close();
      }
      if (o.flag("verbose")) cli.out(`${name.replace(/\.(idx|pack)$/, "")}.pack: ok\n`);
    } catch (error) {
      if (!(error instanceof GitError) && !(error instanceof Deno.errors.NotFound)) throw error;
      cli.err(`error: ${error.message}\n`);
      if (o.flag("verbose")) cli.out(`${name}: bad\n`);
      failed = 1;
    }
  }
  return failed;
}

function showChains(
  cli: Cli,
  pack: PackFile,
  entries: { id: ObjectId; offset: number }[],
  types: string[],
  statOnly: boolean,
): void {
  const byOffset = new Map(entries.map((entry) => [entry.offset, entry]));
  const byId = new Map(entries.map((entry) => [entry.id, entry]));
  const depth = new Map<ObjectId, number>();
  const histogram = new Map<number, number>();
  entries.forEach((entry, i) => {
    const header = pack.header(entry.offset);
    const next = entries[i + 1]?.offset ?? pack.size - cli.findRepository()!.algorithm.rawSize;
    const plain = PACK_TYPES[header.type] !== undefined;
    let level = 0;
    let base: { id: ObjectId; offset: number } | undefined;
    let at: { id: ObjectId; offset: number } = entry;
    for (;;) {
      const h = pack.header(at.offset);
      if (PACK_TYPES[h.type] !== undefined) break;
      const parent = h.baseOffset >= 0 ? byOffset.get(h.baseOffset) : byId.get(h.baseId);
      if (parent === undefined) break;
      base ??= parent;
      level++;
      const known = depth.get(parent.id);
      if (known !== undefined) {
        level += known;
        break;
      }
      at = parent;
    }
    depth.set(entry.id, level);
    histogram.set(level, (histogram.get(level) ?? 0) + 1);
    if (!statOnly) {
      cli.out(
        `${entry.id} ${types[i]!.padEnd(6)} ${header.size} ${next - entry.offset} ${entry.offset}${
          plain || base === undefined ? "" : ` ${level} ${base.id}`
        }\n`,
      );
    }
  });
  for (const [level, n] of [...histogram].sort((a, b) => a[0] - b[0])) {
    cli.out(
      level === 0
        ? `non delta: ${n} object${n === 1 ? "" : "s"}\n`
        : `chain length = ${level}: ${n} object${n === 1 ? "" : "s"}\n`,
    );
  }
}

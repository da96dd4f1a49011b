/**
 * `git show-index`: lists a pack index.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { SHA1 } from "../objects/hash_algorithm.ts";
import { PackIndex } from "../objects/pack_index.ts";
import type { Cli } from "./cli.ts";
import { objectFormat } from "./_object_format.ts";
import { parseOptions } from "../verbs/option_parser.ts";

/** `git show-index` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [{ names: ["object-format"], kind: "value" }],
    "git show-index [options] < PACK_INDEX",
  );
  const data = cli.readStdin();
  const index = new PackIndex(data, data.length, objectFormat(o) ?? SHA1);
  for (let i = 0; i < index.count; i++) {
    const crc = index.crc(i);
    cli.out(
      `${index.offset(i)} ${index.id(i)}${
        crc === undefined ? "" : ` (${crc.toString(16).padStart(8, "0")})`
      }\n`,
    );
  }
  return 0;
}

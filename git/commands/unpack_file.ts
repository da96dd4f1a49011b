/**
 * `git unpack-file`: writes a blob to a temporary file.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { temporaryName, writeFile } from "../_files.ts";
import { readBlob } from "../objects/object_store.ts";
import type { Cli } from "./cli.ts";
import { usageError } from "../verbs/option_parser.ts";

/** `git unpack-file` */
export function run(cli: Cli, args: ByteString[]): number {
  if (args.length !== 1 || args[0] === "-h") throw usageError("", "git unpack-file BLOB");
  const name = temporaryName(".merge_file_");
  writeFile(name, readBlob(cli.repo.objects, cli.revision(args[0]!)));
  cli.out(`${name}\n`);
  return 0;
}

/**
 * `git update-server-info`: the lists of refs and packs that a plain file server needs.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { writeServerInfo } from "../transport/server_info.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

/** `git update-server-info` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [{ names: ["f", "force"] }],
    "git update-server-info [options]",
  );
  writeServerInfo(cli.repo, { force: o.flag("force") });
  return 0;
}

/**
 * `git get-tar-commit-id`: the commit that a tar archive was made from.
 *
 * @module
 */
import { toByteString } from "../_bytes.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";

/** `git get-tar-commit-id` */
export function run(cli: Cli): number {
  const data = cli.readStdin();
  if (data.length < 1024) die("The input is too short to be a tar archive");
  if (data[156] !== 103) return 1;
  const text = toByteString(data, 512, 1024);
  const match = /^(\d+) comment=([0-9a-f]{40,64})\n/.exec(text);
  if (match === null) return 1;
  cli.out(`${match[2]}\n`);
  return 0;
}

/**
 * `git hook run`: runs a hook.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Cli } from "./cli.ts";
import { parseOptions, subcommandError, usageError } from "../verbs/option_parser.ts";

/** `git hook` */
export function run(cli: Cli, [word, ...args]: ByteString[]): number {
  const usage = "git hook run [--ignore-missing] HOOK [-- ARGUMENT...]";
  if (word !== "run") throw subcommandError(word, usage);
  const o = parseOptions(cli, args, [{ names: ["ignore-missing"] }], usage);
  const [name, ...rest] = o.rest;
  if (
    name === undefined || (rest.length > 0 && o.dashes < 0 && !args.includes("--end-of-options"))
  ) throw usageError("", usage);
  if (cli.hookPath(name) !== undefined) return cli.runHook(name, rest);
  return o.flag("ignore-missing") ? 0 : cli.error(`The repository has no hook '${name}'`);
}

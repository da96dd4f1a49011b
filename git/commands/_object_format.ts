/**
 * The option `--object-format` of the commands that read a pack outside a repository.
 *
 * @module
 */
import { type HashAlgorithm, hashAlgorithm } from "../objects/hash_algorithm.ts";
import { die } from "../verbs/context.ts";
import type { Options } from "../verbs/option_parser.ts";

/** The hash that the option names, if it is given. */
export function objectFormat(o: Options): HashAlgorithm | undefined {
  const name = o.text("object-format");
  if (name === undefined) return undefined;
  return hashAlgorithm(name) ?? die(`--object-format must be sha1 or sha256, not '${name}'`);
}

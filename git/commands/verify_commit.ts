/**
 * `git verify-commit`: checks the signatures of commits.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { peelTo } from "../objects/object_store.ts";
import { reportSignature } from "../verbs/signing.ts";
import type { Cli } from "./cli.ts";
import { parseOptions, usageError } from "../verbs/option_parser.ts";

/** `git verify-commit` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git verify-commit [options] COMMIT...";
  const o = parseOptions(cli, args, [{ names: ["v", "verbose"] }, { names: ["raw"] }], usage);
  if (o.rest.length === 0) throw usageError("", usage);
  let failed = 0;
  for (const name of o.rest) {
    const found = cli.tryRevision(name);
    const id = found === undefined ? undefined : peelTo(cli.repo.objects, found, "commit");
    if (id === undefined) {
      failed = cli.error(`Cannot find a commit named '${name}'`);
      continue;
    }
    if (
      !reportSignature(cli, "commit", id, name, { show: o.flag("verbose"), raw: o.flag("raw") })
    ) failed = 1;
  }
  return failed;
}

/**
 * `mktag`: a tag object, checked.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { unlessFailing } from "../errors.ts";
import { checkObject } from "../objects/fsck.ts";
import { parseTag } from "../objects/objects.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

/** `git mktag` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [{ names: ["strict"] }], "git mktag < TAG");
  const { objects, algorithm } = cli.repo;
  const data = cli.readStdin();

  // A tag is reviewed as a whole, so that one run shows all that is wrong with it.
  const claim = unlessFailing(() => parseTag(data, algorithm));
  const findings = checkObject("tag", data, algorithm).map(({ id, severity, message }) => ({
    level: severity !== "error" && o.negated("strict") ? "warning" : "error",
    text: `${id}: ${message}`,
  }));
  const reasons = [
    claim && objects.describe(claim.object)?.type !== claim.type &&
    `there is no ${claim.type} ${claim.object}`,
    (!claim || findings.some(({ level }) => level === "error")) && "it is malformed",
  ].filter(Boolean);

  cli.err(findings.map(({ level, text }) => `${level}: ${text}\n`).join(""));
  if (reasons.length > 0) die(`Cannot create the tag: ${reasons.join(", and ")}`);
  cli.out(`${objects.write("tag", data)}\n`);
  return 0;
}

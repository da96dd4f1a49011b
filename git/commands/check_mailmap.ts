/**
 * `git check-mailmap`: the canonical form of names and addresses.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { readMailmap } from "../mailmap.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "./_options.ts";

/** `git check-mailmap` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git check-mailmap [--stdin] [CONTACT...]";
  const o = parseOptions(cli, args, [{ names: ["stdin"] }], usage);
  if (o.rest.length === 0 && !o.flag("stdin")) die("Name a contact, or pass --stdin");
  const map = readMailmap(cli.repo);
  const one = (contact: ByteString): void => {
    const match = /^(.*?)\s*<([^>]*)>\s*$/.exec(contact);
    if (match === null) die(`A contact has the form 'Name <address>', unlike '${contact}'`);
    const { name, email } = map.lookup(match[1]!, match[2]!);
    cli.out(`${name === "" ? "" : `${name} `}<${email}>\n`);
  };
  for (const contact of o.rest) one(contact);
  if (o.flag("stdin")) {
    for (const line of cli.stdinLines()) {
      one(line);
      cli.flush();
    }
  }
  return 0;
}

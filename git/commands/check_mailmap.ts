/**
 * `git check-mailmap`: the canonical form of names and addresses.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { readMailmap } from "../mailmap.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

const USAGE = "git check-mailmap [--stdin] [CONTACT...]";
const CONTACT = /^(?<name>.*?)\s*<(?<email>[^>]*)>\s*$/;

/** Parses lazily, since a program may wait for each answer before it sends the next contact. */
function* peopleIn(sources: Iterable<ByteString>[]): Generator<[ByteString, ByteString]> {
  for (const source of sources) {
    for (const text of source) {
      const { name, email } = CONTACT.exec(text)?.groups ??
        die(`A contact has the form 'Name <address>', unlike '${text}'`);
      yield [name!, email!];
    }
  }
}

/** `git check-mailmap` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [{ names: ["stdin"] }], USAGE);
  const sources = [...o.rest.map((word) => [word]), ...o.flag("stdin") ? [cli.stdinLines()] : []];
  const mailmap = readMailmap(cli.repo);

  for (const person of peopleIn(sources)) {
    const { name, email } = mailmap.lookup(...person);
    cli.out(`${name}${name && " "}<${email}>\n`);
  }
  return sources.length > 0 ? 0 : die("Name a contact, or pass --stdin");
}

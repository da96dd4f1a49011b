/**
 * `git mailsplit`: writes the mails of mailboxes and Maildirs to numbered files.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { isDirectory, listDirectory, writeFile } from "../_files.ts";
import { opensMessage, splitMailbox } from "../text/mail.ts";
import { Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "../verbs/option_parser.ts";

/** The texts of files and Maildirs; of standard input for no names. */
export function readMailboxes(cli: Cli, names: readonly ByteString[]): ByteString[] {
  const { compare } = new Intl.Collator("en", { numeric: true });
  const inside = (folder: ByteString) =>
    listDirectory(cli.fileArgument(folder)).filter(({ name }) => name[0] !== ".").map(({ name }) =>
      `${folder}/${name}`
    ).sort(compare);
  return (names.length === 0 ? ["-"] : names).flatMap((name) =>
    isDirectory(cli.fileArgument(name)) ? [`${name}/cur`, `${name}/new`].flatMap(inside) : name
  ).map((name) => cli.readArgument(name));
}

const OPTIONS: OptionSpecs = [
  { names: ["d"], kind: "number" },
  { names: ["f"], kind: "number" },
  { names: ["b"] },
  { names: ["keep-cr"] },
  { names: ["mboxrd"] },
  { names: ["o"], kind: "value" },
];

/** `git mailsplit` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git mailsplit [options] -oFOLDER [MAILBOX...]";
  const o = parseOptions(cli, args, OPTIONS, usage);
  if (!o.given("o")) throw usageError("", usage);
  if (!isDirectory(cli.fileArgument(o.text("o")!))) {
    throw new Exit(1, `error: Cannot write the mails: '${o.text("o")}' is not a folder\n`);
  }
  const mails = readMailboxes(cli, o.rest).flatMap((text) =>
    splitMailbox(text, { keepCr: o.flag("keep-cr"), mboxrd: o.flag("mboxrd") })
  );
  if (
    !o.flag("b") && !o.rest.some((name) => isDirectory(cli.fileArgument(name))) &&
    !mails.every(opensMessage)
  ) throw new Exit(1, "The input is not a mailbox: it must begin with a 'From ' line\n");
  let number = Number(o.text("f") ?? 0);
  for (const mail of mails) {
    writeFile(
      cli.fileArgument(
        `${o.text("o")}/${String(++number).padStart(Number(o.text("d") ?? 4), "0")}`,
      ),
      mail,
    );
  }
  cli.out(`${mails.length}\n`);
  return 0;
}

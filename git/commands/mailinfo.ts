/**
 * `git mailinfo`: the author, message and patch of a mail.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { writeFile } from "../_files.ts";
import { parseMail } from "../text/mail.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "../verbs/option_parser.ts";

const OPTIONS: OptionSpecs = [
  { names: ["k"] },
  { names: ["b"] },
  { names: ["m", "message-id"] },
  { names: ["u"] },
  { names: ["n"] },
  { names: ["encoding"], kind: "value" },
  { names: ["scissors"] },
  { names: ["quoted-cr"], kind: "value" },
];

/** `git mailinfo` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git mailinfo [options] MESSAGE_FILE PATCH_FILE < MAIL";
  const o = parseOptions(cli, args, OPTIONS, usage);
  if (o.rest.length !== 2) throw usageError("", usage);
  const { config } = cli;
  const { name, email, subject, date, body, patch } = parseMail(cli.readArgument("-"), {
    keep: o.flag("k") ? "all" : o.flag("b") ? "brackets" : undefined,
    scissors: o.toggle("scissors") ?? config.bool("mailinfo.scissors", false),
    messageId: o.flag("message-id"),
    encoding: o.lastOf("u", "n") === "n"
      ? undefined
      : o.text("encoding") ?? config.get("i18n.commitencoding") ?? "UTF-8",
    stripCr: (o.text("quoted-cr") ?? config.get("mailinfo.quotedcr")) === "strip",
  });
  writeFile(cli.fileArgument(o.rest[0]!), body);
  writeFile(cli.fileArgument(o.rest[1]!), patch);
  const fields = Object.entries({ Author: name, Email: email, Subject: subject, Date: date });
  cli.out(`${joinLines(fields.filter(([, value]) => value).map((field) => field.join(": ")))}\n`);
  return 0;
}

/**
 * Commands that have several forms, as the lines of their usage show.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { die } from "../verbs/context.ts";
import { optionName, type Options, usageError } from "../verbs/option_parser.ts";
import type { Cli } from "./cli.ts";

/** One way to call a command. */
export interface Form {
  /** The option that selects it. */
  readonly needs?: string;
  /** Its other options. An option that no form mentions goes with all of them. */
  readonly allows?: readonly string[];
  /** The default is any number. */
  readonly operands?: readonly [least: number, most: number];
  /** Returns the exit code, or nothing for success. */
  perform(cli: Cli, o: Options): number | void;
}

function optionsOf({ needs, allows = [] }: Form): readonly string[] {
  return needs === undefined ? allows : [needs, ...allows];
}

/** Performs the first form that fits a command line. Fails with the usage if none does. */
export function performForm(cli: Cli, o: Options, forms: readonly Form[], usage: string): number {
  const given = [...new Set(forms.flatMap(optionsOf))].filter((name) => o.flag(name));
  const candidates = forms.filter((form) =>
    given.every((name) => optionsOf(form).includes(name)) && (!form.needs || o.flag(form.needs))
  );

  const count = o.rest.length;
  const form = candidates.find(({ operands: [least, most] = [0, count] }) =>
    count >= least && count <= most
  );
  if (form !== undefined) return form.perform(cli, o) ?? 0;

  const names = given.map(optionName).join(" with ");
  const problem = candidates.length > 0
    ? "The number of arguments is wrong"
    : `Cannot use ${names} in this way`;
  throw usageError(problem, usage);
}

/** Reads `-m`, the message for a reflog. */
export function reflogReason(o: Options): ByteString {
  return o.text("m") === "" ? die("The message of -m may not be empty") : o.text("m") ?? "";
}

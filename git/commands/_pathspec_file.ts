/**
 * Paths of a command, from its arguments or from `--pathspec-from-file`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { unquotePath } from "../text/quote.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { optionName, type Options } from "../verbs/option_parser.ts";

function unquoted(line: ByteString): ByteString {
  if (!line.startsWith('"')) return line;
  return unquotePath(line)?.path ?? die(`A line has malformed quotes: ${line}`);
}

/** The pathspecs of a command. Fails when both ways are used at once. */
export function pathArguments(cli: Cli, o: Options, given: ByteString[] = o.rest): ByteString[] {
  const file = o.text("pathspec-from-file");
  const isRaw = o.flag("pathspec-file-nul");
  const switchedOn = (...names: string[]) => names.filter((name) => o.flag(name)).map(optionName);
  const [misfits, relation] = file === undefined
    ? [switchedOn("pathspec-file-nul"), "without"]
    : [[...given, ...switchedOn("interactive", "patch")], "with"];
  if (misfits.length > 0) {
    die(`Cannot give '${misfits.join("', '")}' ${relation} --pathspec-from-file`);
  }
  if (file === undefined) return given;

  const records = cli.readArgument(file).split(isRaw ? "\0" : /\r?\n|\r$/).filter(Boolean);
  return isRaw ? records : records.map(unquoted);
}

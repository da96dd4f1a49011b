/**
 * Paths of a command, from its arguments or from `--pathspec-from-file`.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { readFileIfAny } from "../_files.ts";
import { unquotePath } from "../quote.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import type { Options } from "./_options.ts";

/** The pathspecs of a command. Fails when both ways are used at once. */
export function pathArguments(cli: Cli, o: Options, given: ByteString[] = o.rest): ByteString[] {
  const file = o.text("pathspec-from-file");
  if (file === undefined) {
    if (o.flag("pathspec-file-nul")) {
      die("--pathspec-file-nul works only with --pathspec-from-file");
    }
    return given;
  }
  if (o.flag("patch") || o.flag("interactive")) {
    die("Cannot combine --pathspec-from-file with --patch or --interactive");
  }
  if (given.length > 0) {
    die("Give paths either as arguments or with --pathspec-from-file");
  }
  const text = toByteString(
    file === "-" ? cli.readStdin() : readFileIfAny(cli.fileArgument(file)) ??
      die(`Cannot read '${file}': the file is missing`),
  );
  if (o.flag("pathspec-file-nul")) return text.split("\0").filter((path) => path !== "");
  return text.split("\n").map((line) => line.replace(/\r$/, "")).filter((line) => line !== "")
    .map((line) => {
      if (!line.startsWith('"')) return line;
      return unquotePath(line)?.path ?? die(`A line has malformed quotes: ${line}`);
    });
}

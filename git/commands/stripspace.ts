/**
 * `stripspace`: a message cleaned.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { cleanupMessage } from "../verbs/message.ts";
import type { Cli } from "./cli.ts";
import { parseOptions, refuseSeveralModes } from "../verbs/option_parser.ts";

/** `git stripspace` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [{ names: ["s", "strip-comments"] }, { names: ["c", "comment-lines"] }],
    "git stripspace [-s | -c] < TEXT",
  );
  refuseSeveralModes(o, "strip-comments", "comment-lines");
  const text = toByteString(cli.readStdin());
  const comment = cli.config.get("core.commentchar") ?? "#";
  if (o.flag("comment-lines")) {
    cli.out(
      text.replace(/\n?$/, "\n").split("\n").slice(0, -1).map((line) =>
        line === "" || line.startsWith("\t") ? `${comment}${line}\n` : `${comment} ${line}\n`
      ).join(""),
    );
  } else {
    cli.out(cleanupMessage(text, o.flag("strip-comments") ? "strip" : "whitespace", comment));
  }
  return 0;
}

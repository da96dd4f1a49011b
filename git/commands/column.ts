/**
 * `git column`: lays out the lines of standard input in columns.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { formatColumns } from "../columns.ts";
import { columnLayout } from "../verbs/column_layout.ts";
import { terminalColumns } from "../verbs/diff_output.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "./_options.ts";

/** `git column` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    "command= mode,column? width# indent= nl= padding#",
    "git column [options]",
  );
  const { layout, active } = columnLayout(cli, o.text("command") ?? "ui", o.every("column"));
  const lines = [...cli.stdinLines()];
  const options = {
    width: Number(o.text("width")) || terminalColumns(cli) - 1,
    padding: Number(o.text("padding") ?? 1),
    indent: o.text("indent") ?? "",
  };
  cli.out(
    active
      ? formatColumns(lines, layout, options).replaceAll("\n", () => o.text("nl") ?? "\n")
      : joinLines(lines),
  );
  return 0;
}

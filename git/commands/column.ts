/**
 * `git column`: lays out the lines of standard input in columns.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { formatColumns } from "../text/columns.ts";
import { columnLayout } from "../verbs/column_layout.ts";
import { terminalColumns } from "../verbs/diff_output.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";

const OPTIONS: OptionSpecs = [
  { names: ["command"], kind: "value" },
  { names: ["mode", "column"], kind: "optional" },
  { names: ["width"], kind: "number" },
  { names: ["indent"], kind: "value" },
  { names: ["nl"], kind: "value" },
  { names: ["padding"], kind: "number" },
];

/** `git column` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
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

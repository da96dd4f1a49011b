/**
 * `--column` and `column.*`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { type ColumnLayout, formatColumns } from "../text/columns.ts";
import { terminalColumns } from "../verbs/diff_output.ts";
import type { Cli } from "./cli.ts";

/** Writes names, in columns when they are on. */
export function printColumns(
  cli: Cli,
  names: readonly ByteString[],
  columns: { layout: ColumnLayout; active: boolean },
  options: { padding?: number; indent?: ByteString } = {},
): void {
  cli.out(
    columns.active
      ? formatColumns(names, columns.layout, { width: terminalColumns(cli) - 1, ...options })
      : names.map((name) => `${name}\n`).join(""),
  );
}

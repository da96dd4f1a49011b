/**
 * Whether and how a list is shown in columns.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { currentProcess } from "../_process.ts";
import { type ColumnLayout, parseColumnLayout } from "../text/columns.ts";
import { type Context, Exit } from "./context.ts";
import { GitError } from "../errors.ts";

const NO_COLUMNS: ColumnLayout = { when: "never", fill: "column", dense: false };

function overlay(layout: ColumnLayout, words: ByteString): ColumnLayout {
  return parseColumnLayout(words, layout);
}

/** The layout for a command; `undefined` when columns are off. `asked` tells of `--column`. */
export function columnLayout(
  context: Context,
  command: string,
  given: readonly (ByteString | boolean)[] = [],
): { layout: ColumnLayout; active: boolean; asked: boolean } {
  const settings = ["ui", command].map((name) => context.config.get(`column.${name}`) ?? "");
  // An option is one more setting, in the same words.
  const options = given.flatMap((value) =>
    typeof value === "string" ? ["always", value] : value ? "always" : "never"
  );
  const configured = settings.reduce(overlay, NO_COLUMNS);

  try {
    const layout = options.reduce(overlay, configured);
    const isForced = layout.when === "always";
    return {
      active: layout.when === "auto" ? currentProcess().isTerminal("stdout") : isForced,
      asked: isForced && given.length > 0,
      layout,
    };
  } catch (error) {
    throw error instanceof GitError ? new Exit(129, `error: ${error.message}\n`) : error;
  }
}

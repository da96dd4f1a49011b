/**
 * Whether and how a list is shown in columns.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { currentProcess } from "../_process.ts";
import { type ColumnLayout, parseColumnLayout } from "../columns.ts";
import { type Context, Exit } from "./context.ts";
import { GitError } from "../errors.ts";

/** The layout for a command; `undefined` when columns are off. `asked` tells of `--column`. */
export function columnLayout(
  context: Context,
  command: string,
  given: readonly (ByteString | boolean)[] = [],
): { layout: ColumnLayout; active: boolean; asked: boolean } {
  let layout: ColumnLayout = { when: "never", fill: "column", dense: false };
  for (const key of ["column.ui", `column.${command}`]) {
    const text = context.config.get(key);
    if (text !== undefined) layout = parseColumnLayout(text, layout);
  }
  let asked = false;
  for (const value of given) {
    asked = value !== false;
    if (value === false) layout.when = "never";
    else {
      layout.when = "always";
      if (typeof value === "string") {
        try {
          layout = parseColumnLayout(value, { ...layout, when: "always" });
        } catch (error) {
          if (error instanceof GitError) throw new Exit(129, `error: ${error.message}\n`);
          throw error;
        }
      }
    }
  }
  const active = layout.when === "always" ||
    (layout.when === "auto" && currentProcess().isTerminal("stdout"));
  return { layout, active, asked: asked && layout.when === "always" };
}

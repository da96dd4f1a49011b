/** Says what `undo` is about to do, and asks first if that replaces more than a day's work. */
import { existsSync } from "node:fs";
import process from "node:process";
import { askYesNo } from "../../_internal/cli/ask_yes_no.ts";
import { systemClock } from "../../_internal/time.ts";
import { DAY_MS } from "./bin.ts";
import { describeCommand } from "./bin_messages.ts";
import { checkRoom, formatSize } from "./bin_room.ts";
import { describeUnknownLogin } from "./first_start_settings.ts";
import { sizeOfTree } from "./folder_size.ts";
import { hasData, hasLostLogin, type KeptData } from "./kept_data.ts";
import { findBegunUndo } from "./undoable.ts";

/** The flags of `undo`. */
export interface UndoOptions {
  readonly isDryRun?: boolean;
  /** Whether it asks nothing. */
  readonly isConfirmed?: boolean;
}

/** A piece, and the path that it goes back to. */
export interface UndoStep {
  readonly piece: KeptData;
  readonly home: string;
}

/** A script cannot answer, even if it has a terminal for its input. */
function isSomebodyThere(): boolean {
  return Deno.stdin.isTerminal() && Deno.stdout.isTerminal() && !process.env["CI"];
}

/**
 * Returns the exit code if the command ends here: after a dry run, or a no.
 *
 * @throws {Error} If there is no room for the steps.
 */
export async function announceUndo(
  root: string,
  steps: readonly UndoStep[],
  { isDryRun, isConfirmed }: UndoOptions,
): Promise<number | undefined> {
  const pieces = steps.map(({ piece }) => piece);
  const stamp = pieces.at(-1)!.stamp!;
  const isBegun = findBegunUndo(root, pieces) !== undefined;
  const subject = `${isBegun ? "the rest of " : ""}${describeCommand(stamp)}`;
  const replaced = steps.filter(({ home }) => existsSync(home));
  checkRoom(
    root,
    steps.map(({ piece, home }) => (
      { path: home, description: piece.description, successor: piece.path }
    )),
  );

  if (isDryRun) {
    console.log(`Would undo ${subject}.`);
    for (const { description } of pieces.filter(hasData).reverse()) {
      console.log(`Would restore ${description}.`);
    }
    for (const { piece, home } of replaced) {
      const size = formatSize(sizeOfTree(home));
      console.log(`Would set aside ${piece.description} as it is now (${size}).`);
      if (hasLostLogin(piece, home)) console.error(describeUnknownLogin(piece.description, home));
    }
    return 0;
  }

  console.error(`Undoing ${subject}.`);
  const isOld = systemClock.now() - stamp.timeMs > DAY_MS;
  if (isConfirmed || !isOld || replaced.length === 0 || !isSomebodyThere()) return undefined;

  const list = new Intl.ListFormat("en-GB").format(replaced.map(({ piece }) => piece.description));
  return await askYesNo(`That sets aside ${list}, with all work since. Go on?`) ? undefined : 1;
}

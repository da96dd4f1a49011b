/**
 * The folder of a server whose user has turned persistence off. It keeps only what `SAVE` writes, in `dump.rdb`.
 * While it has the empty file `snapshot-only`, that snapshot is its data, and any append-only files are leftovers.
 */
import { existsSync } from "node:fs";
import { join } from "@std/path";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import type { BorrowedAddress } from "../../../servers/common/net/borrowed_listener.ts";
import { runCommands, startBehind } from "../../../servers/redis/internal.ts";
import { linkOrCopy } from "../../stack/copy.ts";
import { removeTree, syncTree } from "../../stack/move_tree.ts";
import { APPEND_FILE, APPEND_FOLDER, writeAppendSet } from "./append_set.ts";
import { SNAPSHOT_FILE } from "./_server.ts";
import type { RedisSetup } from "./settings.ts";

const MARK_FILE = "snapshot-only";

/** Moves the data of the append-only files, if there are any, into the snapshot. */
export async function leaveAppendSet(
  dir: string,
  { options, lines }: RedisSetup,
  address: BorrowedAddress,
): Promise<void> {
  if (!existsSync(join(dir, MARK_FILE))) {
    const files = { dir, aof: join(dir, APPEND_FILE), config: lines.join("\n") };
    await using server = await startBehind({ ...options, ...files }, address);
    await runCommands(server, [["save"]]);
    replaceContents(join(dir, MARK_FILE), "");
  }
  removeTree(join(dir, APPEND_FOLDER));
}

/** Makes the snapshot of such a folder the base of new append-only files. */
export async function resumeAppendSet(dir: string): Promise<void> {
  if (!existsSync(join(dir, MARK_FILE))) return;

  removeTree(join(dir, APPEND_FOLDER));
  await writeAppendSet(dir, (base) => linkOrCopy(join(dir, SNAPSHOT_FILE), base));
  syncTree(dir);
  removeTree(join(dir, MARK_FILE));
  syncTree(dir);
}

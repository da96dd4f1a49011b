/**
 * The file `member.json` in a member's folder, which is replaced whole: the JSON of
 * {@linkcode MemberFile}.
 */
import { randomUUID } from "node:crypto";
import type { FileSystem } from "../../_internal/disk/file_system.ts";
import { Inventory } from "../../_internal/disk/inventory.ts";
import { readContents } from "../common/disk/read_contents.ts";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import type { ReplicaState } from "../broker/log/mod.ts";
import { RaftError } from "../../raft/internal.ts";
import type { GroupState } from "../multi_raft/internal.ts";

/** A group as of a command whose effect on the logs has been synced. */
export interface StoredGroup {
  readonly name: string;
  readonly raft: GroupState;
  readonly replica: ReplicaState;
}

export interface MemberFile {
  readonly version: 1;
  readonly id: number;
  readonly members: readonly number[];
  /** A random name of each member's folder, as far as they have met. */
  readonly folders: Record<number, string>;
  groups: readonly StoredGroup[];
  /** Set by a graceful shutdown, after which `groups` is level with the logs. */
  isStopped?: boolean;
}

export function saveMemberFile(disk: FileSystem, folder: string, contents: MemberFile): void {
  replaceContents(`${folder}/member.json`, JSON.stringify(contents), disk);
}

/** Reads the file, or makes it. `hasLogs` tells that the folder holds records. */
export function openMemberFile(
  disk: FileSystem,
  folder: string,
  { id, members, fromCopy }: Pick<MemberFile, "id" | "members"> & { fromCopy: boolean },
  hasLogs: boolean,
): MemberFile {
  const refuse = (reason: string) =>
    new RaftError("invalid_argument", `Cannot open ${folder}: ${reason}`);
  if (!disk.list(folder).includes("member.json")) {
    if (disk.list(`${folder}/raft`).length > 0) {
      throw new RaftError("corrupted", `Cannot read ${folder}/member.json: the file is missing`);
    }
    if (hasLogs) throw refuse("it belongs to a single broker");
    if (fromCopy) throw refuse("it is not a copy of a broker's folder");
    const made = { version: 1, id, members, folders: { [id]: randomUUID() }, groups: [] } as const;
    saveMemberFile(disk, folder, made);
    return made;
  }
  const bytes = readContents(disk, `${folder}/member.json`);
  let found: MemberFile;
  try {
    found = JSON.parse(new TextDecoder().decode(bytes));
  } catch (cause) {
    throw new RaftError("corrupted", `Cannot read ${folder}/member.json: it is damaged`, { cause });
  }
  if (found.version !== 1) throw refuse("it is from a newer version");
  if (found.id !== id && !fromCopy || `${found.members}` !== `${members}`) {
    throw refuse(`it belongs to broker ${found.id} of the brokers ${found.members.join(", ")}`);
  }
  if (found.id !== id) {
    if (!found.isStopped) {
      throw refuse(`broker ${found.id} had not been shut down when it was copied`);
    }
    // The votes and the unapplied entries are the other broker's. This one goes on from the logs.
    Inventory.discard(`${folder}/raft`);
    for (const name of disk.list(`${folder}/raft`)) disk.remove(`${folder}/raft/${name}`);
    disk.syncDirectory(`${folder}/raft`);
  }
  const opened = { ...found, id, isStopped: false };
  if (found.isStopped) saveMemberFile(disk, folder, opened);
  return opened;
}

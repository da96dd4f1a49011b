/** The actions of `snapshot`, for a stack that runs in another process. */
import { format as formatBytes } from "@std/fmt/bytes";
import { printable } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { formatTable } from "../../_internal/cli/table.ts";
import type { TableChange } from "../../servers/postgres/internal.ts";
import { findOwnRunning } from "./other_build.ts";
import { shellWord } from "./shell_word.ts";
import { ask } from "./running.ts";
import { isProjectFolder } from "./stack_folder.ts";
import type { SnapshotInfo, SnapshotReply, SnapshotRequest } from "./snapshots.ts";

function formatSnapshots(snapshots: readonly SnapshotInfo[]): string {
  if (snapshots.length === 0) return "There are no snapshots.";
  const rows = snapshots.map(({ name, savedAt, sizeBytes }) => [
    name,
    // Sweden's form is that of ISO 8601, and this is the local time.
    new Date(savedAt).toLocaleString("sv-SE"),
    formatBytes(sizeBytes, { binary: true, maximumFractionDigits: 1 }),
  ]);
  return formatTable([["NAME", "SAVED", "SIZE"], ...rows], [2]);
}

function formatChanges(changes: readonly TableChange[]): string {
  if (changes.length === 0) return "No table has changed.";
  const rows = changes.map(({ database, schema, table, definition, ...counts }) => [
    database,
    schema === "public" ? table : `${schema}.${table}`,
    ...[counts.inserted, counts.updated, counts.deleted].map((count) =>
      count.toLocaleString("en-US")
    ),
    definition === "same" ? "" : definition,
  ]);
  const head = ["DATABASE", "TABLE", "INSERTED", "UPDATED", "DELETED", "DEFINITION"];
  return formatTable([head, ...rows], [2, 3, 4]);
}

/** Sends a request to the PostgreSQL of the stack on a folder, and prints the reply. */
export async function snapshot(
  dataDir: string,
  request: SnapshotRequest,
  { service, isJson }: { service: string | undefined; isJson?: boolean | undefined },
): Promise<void> {
  const running = findOwnRunning(dataDir);
  if (typeof running !== "object") {
    const start = commandLine(isProjectFolder(dataDir) ? "up --detach" : "start --detach postgres");
    throw new Error(`No stack runs on ${dataDir}. Snapshots need a running server: "${start}"`);
  }

  const query = new URLSearchParams({
    request: JSON.stringify(request),
    ...service && { service },
  });
  printReply(await (await ask(running, "POST", `/snapshot?${query}`)).json(), isJson);
}

/** Prints the result of an action. */
export function printReply(reply: SnapshotReply, isJson = false): void {
  const { done, snapshots, changes, note, others = [] } = reply;
  if (isJson) console.log(JSON.stringify(snapshots ?? changes, null, 2));
  else if (snapshots !== undefined) console.log(formatSnapshots(snapshots));
  else if (changes !== undefined) console.log(formatChanges(changes));
  else console.log(printable(done!));

  if (note !== undefined) console.error(printable(note));
  for (const other of others) {
    console.error(printable(`Other data has snapshots too: add --of ${shellWord(other)}`));
  }
}

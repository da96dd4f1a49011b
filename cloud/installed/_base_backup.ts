/**
 * The copy of a running PostgreSQL (its manual, "Making a Base Backup Using the Low Level API"). A server that
 * starts on it recovers as after a crash, which would empty the unlogged tables. So their pages are flushed first,
 * and the `_init` files by which recovery knows them are hidden until it is over.
 */
import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { sleep, systemClock } from "../../_internal/time.ts";
import type { PostgresConnection } from "../../orm/postgres/mod.ts";
import { copyTree } from "./_copy_tree.ts";
import { expand } from "./_expand.ts";
import { pinSettings, unpinSettings } from "./_pending_settings.ts";
import type { Postmaster } from "./_postmaster.ts";
import type { Workspace } from "./_workspace.ts";

const HIDDEN = ".hidden";
/** In a copy, the tablespaces that the original has outside its folder. */
const TABLESPACES = "tablespaces";
/** The files of a running process, the log's segments, and the tablespaces. */
const NOT_COPIED = new RegExp(
  "^(?:postmaster\\.(?:pid|opts)|\\.s\\.PGSQL\\..*|backup_label.*|" + TABLESPACES +
    "|pg_(?:dynshmem|notify|serial|snapshots|stat_tmp|subtrans|tblspc|wal)/.*)$|/pgsql_tmp$",
);
const SEGMENT = /^[\dA-F]{24}$/;
const FIRST_WITH_STRATEGY = 15;
const MAX_ATTEMPTS = 3;
/** A statement that takes longer goes on beside the copy, which then has none of its work. */
const QUIET_TIMEOUT_MS = 5_000;
const QUIET_POLL_MS = 5;

/** The sessions that work, and wait for nobody else. */
const WORKING = `SELECT FROM pg_stat_activity
  WHERE state = 'active' AND pid <> pg_backend_pid() AND backend_type <> 'walsender'
    AND coalesce(wait_event_type, 'IO') IN ('IO', 'LWLock')`;
/** Recovery restarts the counter by which these order their changes. */
const UNLOGGED_GIST = `SELECT c.oid::regclass::text AS name FROM pg_class c
  JOIN pg_am a ON a.oid = c.relam WHERE c.relpersistence = 'u' AND c.relkind = 'i' AND a.amname = 'gist'`;
const DATABASE_NAMES =
  "SELECT datname AS name FROM pg_database WHERE datallowconn AND oid::text = ANY($1)";

function findInitFiles(folder: string, suffix = ""): string[] {
  return ["base/*", "pg_tblspc/*/*/*"].flatMap((path) => expand(folder, `${path}/*_init${suffix}`));
}

async function waitForQuiet(admin: PostgresConnection): Promise<void> {
  const endMs = systemClock.monotonic() + QUIET_TIMEOUT_MS;
  while ((await admin.query(WORKING)).rows.length > 0 && systemClock.monotonic() < endMs) {
    await sleep(QUIET_POLL_MS);
  }
}

/** A checkpoint leaves out unlogged pages, except the one before a database is copied file by file. */
async function flushUnlogged(admin: PostgresConnection, major: number): Promise<void> {
  const strategy = major >= FIRST_WITH_STRATEGY ? " STRATEGY file_copy" : "";
  await admin.script(`CREATE DATABASE groundwork_flush TEMPLATE template0${strategy}`);
  await admin.script("DROP DATABASE groundwork_flush");
}

/** A link would make the copy write into its original's files. */
async function copyTablespaces(
  workspace: Workspace,
  source: string,
  target: string,
): Promise<void> {
  for (const path of expand(source, "pg_tblspc/*")) {
    const oid = basename(path);
    const own = join(target, TABLESPACES, oid);
    mkdirSync(own, { recursive: true, mode: 0o700 });
    await copyTree(workspace, path, own, (file) => !file.endsWith("/pgsql_tmp"));
    symlinkSync(join("..", TABLESPACES, oid), join(target, "pg_tblspc", oid), "junction");
  }
}

/** Returns whether the copy is whole. A checkpoint that is due meanwhile may remove the log that it needs. */
async function tryBackup(
  workspace: Workspace,
  { folder, major }: Postmaster,
  admin: PostgresConnection,
  target: string,
): Promise<boolean> {
  const [start, stop] = major >= FIRST_WITH_STRATEGY
    ? ["pg_backup_start('fork', true)", "pg_backup_stop(false)"]
    : ["pg_start_backup('fork', true, false)", "pg_stop_backup(false, false)"];
  await admin.script(`SELECT ${start}`);
  await copyTree(workspace, folder, target, (path) => !NOT_COPIED.test(path));
  await copyTablespaces(workspace, folder, target);
  const { rows } = await admin.query<{ label: string; last: string }>(
    `SELECT labelfile AS label, pg_walfile_name(lsn) AS last FROM ${stop}`,
  );

  // Earlier segments are there for replication slots. Later ones are empty.
  const { label, last } = rows[0]!;
  const isNeeded = (name: string) => SEGMENT.test(name) && name <= last;
  await copyTree(workspace, join(folder, "pg_wal"), join(target, "pg_wal"), isNeeded);
  workspace.writeFile(join(target, "backup_label"), label);
  return existsSync(join(folder, "pg_wal", /\(file (\w+)\)/.exec(label)![1]!));
}

/** Fills an empty folder with all that a running server has committed. Its clients' requests should be held. */
export async function writeBaseBackup(
  workspace: Workspace,
  postmaster: Postmaster,
  target: string,
): Promise<void> {
  await using admin = await postmaster.administer();
  await waitForQuiet(admin);
  if (findInitFiles(postmaster.folder).length > 0) await flushUnlogged(admin, postmaster.major);

  for (let attempt = 1; !await tryBackup(workspace, postmaster, admin, target); attempt++) {
    if (attempt === MAX_ATTEMPTS) throw new Error("the server writes faster than it can be copied");
    for (const path of expand(target, "*")) rmSync(path, { recursive: true });
  }
  for (const path of findInitFiles(target)) renameSync(path, path + HIDDEN);
  await pinSettings(admin, target);
}

/** Gives a server that has just started on a backup its pending settings and its unlogged tables back. */
export async function finishRecovery(postmaster: Postmaster): Promise<void> {
  unpinSettings(postmaster.folder);

  const hidden = findInitFiles(postmaster.folder, HIDDEN);
  if (hidden.length === 0) return;
  for (const path of hidden) renameSync(path, path.slice(0, -HIDDEN.length));

  await using admin = await postmaster.administer();
  const oids = hidden.map((path) => basename(dirname(path)));
  for (const database of (await admin.query<{ name: string }>(DATABASE_NAMES, [oids])).rows) {
    await using session = await postmaster.administer(database.name);
    for (const { name } of (await session.query<{ name: string }>(UNLOGGED_GIST)).rows) {
      await session.script(`REINDEX INDEX ${name}`);
    }
  }
}

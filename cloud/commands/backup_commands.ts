/** `backup` and `restore`. */
import { format as formatBytes } from "@std/fmt/bytes";
import { basename, dirname, join, resolve } from "@std/path";
import { existsSync, readdirSync, statSync } from "node:fs";
import { printable } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { holdAsReader } from "../../_internal/disk/lock_file.ts";
import { writeAll } from "../../_internal/net/byte_stream.ts";
import { replaceFile } from "../../_internal/platform.ts";
import { findServiceById } from "../services/catalog.ts";
import { loadSelection, type Selection } from "../services/load_services.ts";
import { BackupError, restoreBackup } from "../stack/backup.ts";
import { copyFolder, copyIfThere, linkOrCopy } from "../stack/copy.ts";
import { idOf } from "../stack/defined_service.ts";
import { PORTS_FILE } from "../stack/ports.ts";
import { findOwnRunning } from "../stack/other_build.ts";
import { ask, findRunning, FolderLock } from "../stack/running.ts";
import { Stack } from "../stack/stack.ts";
import {
  defaultDataDir,
  findUpwards,
  ignoreFolder,
  LOCK_FILE,
  makeIgnoredFolder,
  PROJECTS_FOLDER,
} from "../stack/stack_folder.ts";
import { backUpFolder, describeLeftOut, holdStore, keptIn, leftOutOf } from "./_back_up_folder.ts";

/**
 * Runs `use` with a stack of its own on a folder that no other one has. It has the services that keep something
 * and run on this runtime, on ports and with a password that nobody knows.
 */
async function withQuietStack<Result>(
  dataDir: string,
  use: (stack: Stack) => Promise<Result>,
): Promise<Result> {
  using lock = await FolderLock.take(dataDir);
  if (lock === undefined) throw new BackupError(`Another stack has just taken ${dataDir}`);

  const available = keptIn(dataDir).filter((one) => one.whyUnavailable?.() === undefined);
  const selection: Selection = new Map(
    available.map((one) => [one, { ...one.ports && { port: 0 }, ...one.backup?.settings }]),
  );
  const password = crypto.randomUUID();
  await using stack = new Stack(await loadSelection(selection), { dataDir, password });
  await stack.start();
  return await use(stack);
}

/** Writes a backup to a file, which is there whole or not at all; `"-"` is standard output. */
export async function backup(dataDir = defaultDataDir(), file: string): Promise<number> {
  const running = findOwnRunning(dataDir);
  if (running === "starting") throw new BackupError("The stack is starting or stopping; try again");
  if (running === undefined) requireStackData(dataDir);

  const leftOut = leftOutOf(dataDir);
  const summary = running === undefined
    ? await saveStopped(dataDir, leftOut, file)
    : await save((await ask(running, "GET", "/backup")).body!, file);
  console.error(summary + warnings(dataDir, leftOut, file));
  return 0;
}

function requireStackData(dataDir: string): void {
  if (!existsSync(dataDir) || !statSync(dataDir).isDirectory()) {
    const advice = findUpwards([PROJECTS_FOLDER]) === undefined
      ? ""
      : ". A Compose project has no backups: save its data with each service's own tool, " +
        `such as "${commandLine("exec SERVICE pg_dump")}"`;
    throw new BackupError(`There is no folder ${dataDir}${advice}`);
  }

  // A stack that a program has composed leaves no lock file, but the folders of several services.
  const names = readdirSync(dataDir);
  if (names.includes(LOCK_FILE) || names.includes(PORTS_FILE) || keptIn(dataDir).length > 1) return;
  throw new BackupError(`There is no stack's data in ${dataDir}; name its folder with --data`);
}

/** Services write as they open their data, so they get a copy: the folder may be another user's. */
async function saveStopped(dataDir: string, leftOut: string[], file: string): Promise<string> {
  const place = { prefix: ".backup-", ...file !== "-" && { dir: dirname(resolve(file)) } };
  const copy = await Deno.makeTempDir(place).catch((error) => {
    throw new BackupError(`Cannot write ${file}: ${error.message}`, { cause: error });
  });
  try {
    await copyStopped(dataDir, copy);
    return await withQuietStack(
      copy,
      async ({ services }) => await save(await backUpFolder(services, copy, leftOut), file),
    );
  } catch (error) {
    if (error instanceof Error) error.message = error.message.replaceAll(copy, resolve(dataDir));
    throw error;
  } finally {
    await Deno.remove(copy, { recursive: true });
  }
}

async function copyStopped(dataDir: string, copy: string): Promise<void> {
  const lock = holdAsReader(join(dataDir, LOCK_FILE));
  if (lock === undefined) throw new BackupError(`Another stack has just taken ${dataDir}`);
  try {
    for (const definition of keptIn(dataDir)) {
      const name = idOf(definition);
      using _store = holdStore(dataDir, definition);
      await Deno.mkdir(join(copy, name));
      const copyFile = definition.backup?.isPlain ? linkOrCopy : copyIfThere;
      await copyFolder(join(dataDir, name), join(copy, name), undefined, copyFile);
    }
  } catch (error) {
    if (error instanceof BackupError) throw error;
    throw new BackupError(`Cannot copy ${dataDir}: ${(error as Error).message}`, { cause: error });
  } finally {
    lock.release();
  }
}

/** Lines that name what an archive lacks, other than the archive itself. */
function warnings(dataDir: string, leftOut: readonly string[], file: string): string {
  return leftOut.filter((name) => resolve(dataDir, name) !== resolve(file))
    .map((name) => `\n${describeLeftOut(dataDir, name)}`).join("");
}

async function save(
  archive: ReadableStream<Uint8Array<ArrayBuffer>>,
  file: string,
): Promise<string> {
  const isPacked = /\.t?gz$/.test(file);
  const bytes = isPacked ? archive.pipeThrough(new CompressionStream("gzip")) : archive;
  if (file === "-") {
    await bytes.pipeTo(Deno.stdout.writable, { preventClose: true });
    return "Backup written";
  }
  const temporary = `${file}.part`;
  try {
    using target = await Deno.open(temporary, {
      write: true,
      create: true,
      truncate: true,
      mode: 0o600,
    });
    for await (const chunk of bytes) await writeAll(target, chunk);
    await target.sync();
  } catch (error) {
    await Deno.remove(temporary).catch(() => {});
    throw new BackupError(`Cannot write ${file}: ${(error as Error).message}`, { cause: error });
  }
  replaceFile(temporary, file);
  const { size } = await Deno.stat(file);
  return `Backup written to ${file}: ${formatBytes(size, { binary: true })}`;
}

/** Fills an empty folder from a backup, and has every service read what it was given. */
export async function restore(dataDir = defaultDataDir(), file: string): Promise<number> {
  if (findRunning(dataDir) !== undefined) throw new BackupError(`A stack runs on ${dataDir}`);
  const source = await open(file);
  if (basename(dirname(dataDir)) === PROJECTS_FOLDER) makeIgnoredFolder(dirname(dataDir));
  const restored = await restoreBackup(source, dataDir);
  ignoreFolder(dataDir);

  await withQuietStack(dataDir, async ({ services }) => {
    for (const service of services) {
      await service.verify?.().catch((error) => {
        throw new BackupError(`${service.displayName} is damaged: ${error.message}`, {
          cause: error,
        });
      });
    }
  });

  const { services, files, sizeBytes, createdAt, leftOut = [] } = restored;
  const unread = keptIn(dataDir).filter((one) => one.whyUnavailable?.() !== undefined);
  const names = services.map((id) => findServiceById(id)?.name ?? printable(id));
  const summary = `Restored ${names.join(", ")} to ${dataDir}: ${files} files, ` +
    `${formatBytes(sizeBytes, { binary: true })}, as of ${createdAt.toISOString()}; all checked` +
    unread.map(({ name }) => `, but ${name} only by its checksums`).join("");

  console.error(summary);
  if (leftOut.length > 0) {
    console.error(`Not in the backup, and so not restored: ${printable(leftOut.join(", "))}`);
  }
  return 0;
}

async function open(file: string): Promise<ReadableStream<Uint8Array<ArrayBuffer>>> {
  if (file === "-") return Deno.stdin.readable;
  try {
    return (await Deno.open(file)).readable;
  } catch (error) {
    throw new BackupError(`Cannot read ${file}: ${(error as Error).message}`, { cause: error });
  }
}

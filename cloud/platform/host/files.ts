/** Small operations on files that the parts of a host share. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { PlatformError } from "../platform_error.ts";

export const PRIVATE_FOLDER = { recursive: true, mode: 0o700 } as const;

/** Returns a name that is to be one part of a path. */
export function checkName(name: string): string {
  if (/^(?!\.+$)[\w.-]{1,255}$/.test(name)) return name;
  throw new PlatformError("invalid_argument", `Cannot use "${name}" as the name of a file`);
}

export function statOf(path: string): Deno.FileInfo | undefined {
  try {
    return Deno.statSync(path);
  } catch {
    return undefined;
  }
}

/** Returns the empty string for a file that cannot be read. */
export function textOf(path: string): string {
  try {
    return Deno.readTextFileSync(path);
  } catch {
    return "";
  }
}

/** Returns nothing for a folder that cannot be read. */
export function namesIn(folder: string): string[] {
  try {
    return [...Deno.readDirSync(folder)].map(({ name }) => name);
  } catch {
    return [];
  }
}

export function writeAllSync(file: Deno.FsFile, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length;) at += file.writeSync(bytes.subarray(at));
}

/** Visits a folder before its contents, follows no link, and passes over what vanishes meanwhile. */
async function walk(
  root: string,
  visit: (path: string, info: Deno.FileInfo) => void,
): Promise<void> {
  const waiting = [root];
  for (let path; (path = waiting.pop()); await turnIfDue(100)) {
    try {
      const info = Deno.lstatSync(path);
      visit(path, info);
      if (info.isDirectory) { for (const name of namesIn(path)) waiting.push(`${path}/${name}`); }
    } catch { /* It is gone. */ }
  }
}

export async function sizeOfTree(root: string): Promise<number> {
  let sizeBytes = 0;
  await walk(root, (_, info) => sizeBytes += info.isFile ? info.size : 0);
  return sizeBytes;
}

/** Removes a file or folder if it exists, also one in which a program has made folders read-only. */
export async function removeTree(root: string): Promise<void> {
  try {
    await Deno.remove(root, { recursive: true });
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return;
    await walk(root, (path, info) => info.isDirectory && Deno.chmodSync(path, 0o700));
    await Deno.remove(root, { recursive: true });
  }
}

/** Runs one of the machine's programs, and throws the first line of its complaint. */
export async function runTool(
  program: string,
  args: string[],
  input?: ReadableStream,
): Promise<void> {
  const child = new Deno.Command(program, {
    args,
    stdin: input ? "piped" : "null",
    stderr: "piped",
  }).spawn();
  const [ended, sent] = await Promise.allSettled([child.output(), input?.pipeTo(child.stdin)]);
  if (ended.status === "rejected") throw ended.reason;
  if (!ended.value.success) {
    throw new Error(new TextDecoder().decode(ended.value.stderr).split("\n")[0]);
  }
  if (sent.status === "rejected") throw sent.reason;
}

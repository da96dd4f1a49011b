/** Folders for tests. */
import { join } from "@std/path";
import { runTestAgain } from "./deno.ts";

/** Makes a temporary folder, which its disposal removes. */
export function temporaryFolder(): Disposable & { readonly path: string } {
  const path = Deno.makeTempDirSync({ prefix: "groundwork-" });
  return { path, [Symbol.dispose]: () => Deno.removeSync(path, { recursive: true }) };
}

/** Lists the folder and everything in it that the group or others have any right to, with the mode. */
export function exposedPaths(path: string): string[] {
  const info = Deno.lstatSync(path);
  const isExposed = (info.isFile || info.isDirectory) && (info.mode! & 0o077) !== 0;
  const names = info.isDirectory ? [...Deno.readDirSync(path)].map(({ name }) => name) : [];
  return [
    ...isExposed ? [`${path} ${(info.mode! & 0o777).toString(8)}`] : [],
    ...names.flatMap((name) => exposedPaths(join(path, name))),
  ];
}

const SMALL_DISK = "GROUNDWORK_SMALL_DISK";
/** A disk that is quick to fill, for a store that keeps no space free. */
export const TINY_DISK_MIB = 16;

function mountScript(sizeMib: number): string {
  return `mount -t tmpfs -o size=${sizeMib}m small "$0" && exec "$@"`;
}

/** Tells whether this user may mount a file system in a namespace of their own. */
export function canMountSmallDisk(): boolean {
  try {
    using folder = temporaryFolder();
    const args = ["-rm", "sh", "-c", mountScript(TINY_DISK_MIB), folder.path, "true"];
    return new Deno.Command("unshare", { args }).outputSync().success;
  } catch {
    return false;
  }
}

/**
 * Runs a test on a file system of `sizeMib`. The mount needs a namespace, so this starts the test file
 * again in one, with only the test of this name.
 */
export async function onSmallDisk(
  testName: string,
  run: (folder: string) => Promise<void>,
  sizeMib = 256,
): Promise<void> {
  const mounted = Deno.env.get(SMALL_DISK);
  if (mounted !== undefined) return await run(mounted);
  using folder = temporaryFolder();
  await runTestAgain(testName, {
    wrapper: ["unshare", "-rm", "sh", "-c", mountScript(sizeMib), folder.path],
    env: { [SMALL_DISK]: folder.path },
  });
}

/** Fills a file system with one file, which its disposal removes. */
export function fillDisk(folder: string): Disposable {
  const path = join(folder, "ballast");
  using file = Deno.createSync(path);
  const block = new Uint8Array(2 ** 20);
  try {
    while (true) file.writeSync(block);
  } catch (error) {
    if ((error as { code?: string }).code !== "ENOSPC" && !/No space/.test(String(error))) {
      throw error;
    }
  }
  return { [Symbol.dispose]: () => Deno.removeSync(path) };
}

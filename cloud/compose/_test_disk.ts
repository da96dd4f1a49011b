/** A disk whose size a test changes at will. It is only for the mount namespace that `onSmallDisk()` makes. */
import { assert } from "@std/assert";
import { mkdirSync, mkdtempSync, rmdirSync, statfsSync } from "node:fs";
import { join } from "node:path";

const ROOMY_BYTES = 2 ** 30;
/** With this much in use, a disk is nearly full while it still has room for a few databases. */
const BALLAST_BYTES = 200 * 2 ** 20;

function run(program: string, ...args: string[]): void {
  const { success, stderr } = new Deno.Command(program, { args }).outputSync();
  assert(success, new TextDecoder().decode(stderr));
}

export class TestDisk implements Disposable {
  readonly path: string;
  #freeBytes: number | undefined;

  /** @param namespace The folder that `onSmallDisk()` has given. */
  constructor(namespace: string, hasBallast = false) {
    this.path = mkdtempSync(join(namespace, "disk-"));
    run("mount", "-t", "tmpfs", "-o", `size=${ROOMY_BYTES}`, "disk", this.path);
    if (hasBallast) run("fallocate", "-l", `${BALLAST_BYTES}`, join(this.path, "ballast"));
  }

  /** Shows a new folder of this disk at a path too, until the disposal. No rename crosses that mount. */
  mountAt(path: string): Disposable {
    mkdirSync(path, { recursive: true });
    run("mount", "--bind", mkdtempSync(join(this.path, "bound-")), path);
    return { [Symbol.dispose]: () => run("umount", "--lazy", path) };
  }

  /** Leaves exactly this much room, or else plenty. */
  leave(freeBytes: number | undefined): void {
    if (freeBytes === undefined && this.#freeBytes === undefined) return;
    this.#freeBytes = freeBytes;
    const { blocks, bfree, bsize } = statfsSync(this.path);
    // A size of 0 would mean no limit.
    const usedBytes = Math.max(blocks - bfree, 1) * bsize;
    const sizeBytes = freeBytes === undefined ? ROOMY_BYTES : usedBytes + freeBytes;
    run("mount", "-o", `remount,size=${sizeBytes}`, this.path);
  }

  [Symbol.dispose](): void {
    run("umount", "--lazy", this.path);
    rmdirSync(this.path);
  }
}

/** The command's side of `cloud/drivers/server_exits.ts`. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { removeAfterKill } from "../drivers/remove_after_kill.ts";
import { EXITS_VARIABLE } from "../drivers/server_exits.ts";
import { override } from "./projects.ts";

/** Collects the reports of servers that end by themselves, and prints them when it is disposed of. */
export class ExitLog implements Disposable {
  /** A server makes the file. */
  readonly #path = join(tmpdir(), `groundwork-exits-${crypto.randomUUID()}`);
  readonly #guard = removeAfterKill(this.#path);
  readonly #restore = override(globalThis.process.env, { [EXITS_VARIABLE]: this.#path });

  [Symbol.dispose](): void {
    using _guard = this.#guard;
    this.#restore();
    if (!existsSync(this.#path)) return;

    const reports = readFileSync(this.#path, "utf8").trim();
    if (reports !== "") console.error(reports);
    rmSync(this.#path);
  }
}

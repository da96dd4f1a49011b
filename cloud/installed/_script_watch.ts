/** Redis cannot list its cached scripts, and no snapshot has them. So they are noted as clients send them. */
import { createHash } from "node:crypto";
import type { RespValue } from "../../servers/redis/mod.ts";
import type { RedisSession } from "../services/redis/internal.ts";

/** Beyond so many, the oldest is forgotten. A client that is told NOSCRIPT sends its script again. */
const MAX_SCRIPTS = 10_000;

function scriptOf([name = "", first, second]: readonly string[]): string | undefined {
  if (/^eval(?:_ro)?$/i.test(name)) return first;
  return /^script$/i.test(name) && /^load$/i.test(first ?? "") ? second : undefined;
}

/** The scripts that one server has been sent, with a character for each byte. */
export class ScriptWatch {
  readonly #scripts = new Set<string>();

  note(command: readonly string[]): void {
    const script = scriptOf(command);
    if (script === undefined) return;
    this.#scripts.add(script);
    if (this.#scripts.size > MAX_SCRIPTS) this.#scripts.delete(this.#scripts.keys().next().value!);
  }

  /** Returns those that the server still has. `command` is its name for SCRIPT. */
  async listCached(admin: RedisSession, command: string): Promise<string[]> {
    const scripts = [...this.#scripts];
    if (scripts.length === 0) return [];

    const digests = scripts.map((text) => createHash("sha1").update(text, "latin1").digest("hex"));
    const [exists] = await admin.ask([[command, "EXISTS", ...digests]]);
    return scripts.filter((_, index) => Number((exists as RespValue[])[index]) === 1);
  }
}

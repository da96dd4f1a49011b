/** Scripts by their hash. */
import { LuaError, type LuaFunction, type LuaLine, LuaTable } from "../../../parser/lua/mod.ts";
import { readShebang, type ScriptFlags } from "./script_flags.ts";
import { Scripting, type ScriptingHost, sha1 } from "./scripting.ts";
import { CommandError } from "../data/values.ts";

/** Scripts of EVAL that are kept; those of SCRIPT LOAD all are. */
const MAX_EVAL_SCRIPTS = 500;

interface Script {
  main: LuaFunction;
  flags: ScriptFlags;
  source: string;
  hash: string;
  /** When it was used last, in uses of the cache. */
  usedAt: number;
}

/** The scripts of a server. */
export class ScriptCache {
  readonly #scripts: Map<string, Script> = new Map<string, Script>();
  /** Those that only EVAL brought. */
  readonly #evictable: Set<Script> = new Set<Script>();
  /** The script that was used last: comparing is cheaper than hashing. */
  #last: Script | undefined;
  #uses = 0;
  #scripting: Scripting | undefined;
  /** Scripts of EVAL that made room for others. */
  evicted = 0;

  /** @param engine The server's state. */
  constructor(readonly engine: ScriptingHost) {}

  /** The state that scripts run in; made when the first one comes. */
  get scripting(): Scripting {
    if (this.#scripting === undefined) {
      this.#scripting = new Scripting(this.engine);
      const { globals } = this.#scripting.lua;
      for (const name of ["KEYS", "ARGV"]) globals.set(name, new LuaTable());
      this.#scripting.protect();
    }
    return this.#scripting;
  }

  /** Number of scripts. */
  get size(): number {
    return this.#scripts.size;
  }

  /** Bytes of their texts. */
  get bytes(): number {
    let total = 0;
    for (const { source } of this.#scripts.values()) total += source.length + 200;
    return total;
  }

  /** The scripts in the order of their last use, and whether SCRIPT LOAD has brought each. */
  list(): { source: string; isLoaded: boolean }[] {
    return [...this.#scripts.values()].sort((a, b) => a.usedAt - b.usedAt)
      .map((script) => ({ source: script.source, isLoaded: !this.#evictable.has(script) }));
  }

  /** Whether there is a script of this hash. */
  has(hash: string): boolean {
    return this.#scripts.has(hash.toLowerCase());
  }

  /** A script by its hash. */
  get(hash: string): Script | undefined {
    const script = this.#last?.hash === hash
      ? this.#last
      : this.#scripts.get(hash) ?? this.#scripts.get(hash.toLowerCase());
    if (script !== undefined) script.usedAt = ++this.#uses;
    return this.#last = script;
  }

  /** Compiles a script, unless that was done before. @throws the reply for one that is not Lua. */
  add(source: string, isLoaded: boolean): Script {
    const hash = this.#last?.source === source ? this.#last.hash : sha1(source);
    const script = this.get(hash) ?? this.#compile(source, hash);
    if (isLoaded) this.#evictable.delete(script);
    else if (this.#evictable.size > MAX_EVAL_SCRIPTS) this.#evict();
    return script;
  }

  #compile(source: string, hash: string): Script {
    const flags = readShebang(source);
    const main = this.load(source);
    const script = { main, flags, source, hash, usedAt: ++this.#uses };
    this.#scripts.set(hash, script);
    this.#evictable.add(script);
    return script;
  }

  /** The function of a script, which is not kept. @throws the reply for one that is not Lua. */
  load(source: string, onLine?: (at: LuaLine) => boolean): LuaFunction {
    try {
      return this.scripting.lua.loadBytes(source.replace(/^#![^\n]*/, ""), "@user_script", onLine);
    } catch (error) {
      if (!(error instanceof LuaError)) throw error;
      throw new CommandError(`ERR Error compiling script (new function): ${String(error.value)}`);
    }
  }

  #evict(): void {
    const oldest = [...this.#evictable].reduce((a, b) => a.usedAt < b.usedAt ? a : b);
    this.#evictable.delete(oldest);
    this.#scripts.delete(oldest.hash);
    this.evicted++;
  }

  /** Forgets all scripts, and everything that the state of Lua holds. */
  flush(): void {
    this.#scripts.clear();
    this.#evictable.clear();
    this.#scripting = this.#last = undefined;
  }
}

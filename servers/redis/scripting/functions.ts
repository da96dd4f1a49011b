/** Libraries of functions: loaded once, called by name, kept in snapshots and the append-only file. */
import { LuaError, type LuaFunction, LuaLimitError, LuaTable } from "../../../parser/lua/mod.ts";
import { globMatch } from "../_glob.ts";
import { tableOf } from "./lua_client.ts";
import { readMetadata, readRegistration, refuse } from "./function_declarations.ts";
import { flagsOf, type ScriptFlags } from "./script_flags.ts";
import { protect, Scripting, type ScriptingHost } from "./scripting.ts";
import { CommandError } from "../data/values.ts";

/** How long a library may take to load. */
const LOAD_MS = 500;

/** A function of a library. */
export interface RedisFunction {
  name: string;
  description: string | undefined;
  flagNames: string[];
  flags: ScriptFlags;
  main: LuaFunction;
  library: Library;
}

/** A library. */
export interface Library {
  name: string;
  source: string;
  functions: Map<string, RedisFunction>;
}

/** The libraries of a server. */
export class Functions {
  #libraries: Map<string, Library> = new Map<string, Library>();
  #functions: Map<string, RedisFunction> = new Map<string, RedisFunction>();
  #scripting: Scripting | undefined;
  /** The library that is being loaded. */
  #loading: Library | undefined;

  /** @param engine The server's state. */
  constructor(readonly engine: ScriptingHost) {}

  /** The state that functions run in; made when the first library comes. */
  get scripting(): Scripting {
    if (this.#scripting === undefined) {
      this.#scripting = new Scripting(this.engine);
      this.#separate(this.#scripting);
    }
    return this.#scripting;
  }

  /** Gives libraries other global variables while they load than when their functions run. */
  #separate({ lua: { globals }, api }: Scripting): void {
    const running = new LuaTable();
    for (const [name, value] of [...globals]) {
      running.set(name, value);
      globals.set(name, undefined);
    }
    const loading = new LuaTable();
    for (const name of ["redis", "server"]) {
      const loadApi = tableOf(
        "register_function",
        (...args: unknown[]) => this.#register(args, `${name}.register_function`),
      );
      for (const [key, value] of api) {
        if (/^(?:log|LOG_|REDIS_VERSION)/.test(key as string)) loadApi.set(key, value);
      }
      protect(loadApi);
      loading.set(name, loadApi);
    }
    for (const variables of [running, loading]) protect(variables);
    globals.metatable = tableOf("__index", running);
    globals.metatable.isReadOnly = true;
    globals.isReadOnly = true;
    this.#use = (isLoading) => globals.metatable!.set("__index", isLoading ? loading : running);
  }

  #use: (isLoading: boolean) => void = () => {};

  /** Number of libraries. */
  get size(): number {
    return this.#libraries.size;
  }

  /** Number of functions. */
  get count(): number {
    return this.#functions.size;
  }

  /** Bytes of their texts. */
  get bytes(): number {
    let total = 0;
    for (const { source } of this.#libraries.values()) total += source.length + 200;
    return total;
  }

  /** Libraries whose names match. */
  matching(pattern: string | undefined): Library[] {
    const all = [...this.#libraries.values()];
    return pattern === undefined ? all : all.filter(({ name }) => globMatch(pattern, name, true));
  }

  /** A function by its name. */
  get(name: string): RedisFunction | undefined {
    return this.#functions.get(name.toLowerCase());
  }

  /** Texts of all libraries, as files keep them. */
  sources(): string[] {
    return [...this.#libraries.values()].map(({ source }) => source);
  }

  /** Loads a library; returns its name. @throws the reply. */
  load(source: string, replace: boolean): string {
    const { name, body } = readMetadata(source);
    const old = this.#libraries.get(name);
    if (old !== undefined && !replace) {
      throw new CommandError(`ERR Library '${name}' already exists`);
    }
    const library: Library = { name, source, functions: new Map<string, RedisFunction>() };
    const { lua } = this.scripting;
    this.#loading = library;
    this.#use(true);
    try {
      // A library in a file was accepted once, so a slow machine must not drop it.
      const budgetMs = this.engine.loading ? Infinity : LOAD_MS;
      const run = lua.start(lua.loadBytes(body, "@user_function"), [], { maxOverrunMs: 0 });
      run.step(budgetMs);
    } catch (error) {
      if (error instanceof LuaLimitError) {
        const reason = error.code === "time" ? "FUNCTION LOAD timeout" : error.message;
        throw new CommandError(`ERR Error registering functions: ERR ${reason}`);
      }
      if (!(error instanceof LuaError)) throw error;
      const { value } = error;
      const text = value instanceof LuaTable
        ? String(value.get("err")).replace(/^ERR /, "")
        : String(value);
      throw new CommandError(
        error.code === "syntax"
          ? `ERR Error compiling function: ${text}`
          : `ERR Error registering functions: ERR ${text}`,
      );
    } finally {
      this.#loading = undefined;
      this.#use(false);
    }
    if (library.functions.size === 0) throw new CommandError("ERR No functions registered");
    for (const each of library.functions.keys()) {
      const owner = this.get(each)?.library;
      if (owner !== undefined && owner !== old) {
        throw new CommandError(`ERR Function ${each} already exists`);
      }
    }
    this.#add(library);
    return name;
  }

  #add(library: Library): void {
    this.delete(library.name);
    this.#libraries.set(library.name, library);
    // The names of functions are found in any case, as those of commands.
    for (const [name, each] of library.functions) this.#functions.set(name.toLowerCase(), each);
  }

  /** `redis.register_function`, by the name under which it was called. */
  #register(args: unknown[], api: string): undefined {
    const library = this.#loading ?? refuse(`${api} can only be called on FUNCTION LOAD command`);
    const declared = readRegistration(args, api);
    if (library.functions.has(declared.name)) refuse("Function already exists in the library");
    library.functions.set(declared.name, {
      ...declared,
      flags: flagsOf(declared.flagNames),
      library,
    });
  }

  /** Removes a library; false when there is none. */
  delete(name: string): boolean {
    const library = this.#libraries.get(name);
    if (library === undefined) return false;
    this.#libraries.delete(name);
    for (const each of library.functions.keys()) this.#functions.delete(each.toLowerCase());
    return true;
  }

  /** Removes all libraries. */
  flush(): void {
    this.#libraries.clear();
    this.#functions.clear();
    this.#scripting = undefined;
  }

  /** Loads many libraries, all of them or none. @throws the reply. */
  restore(sources: readonly string[], policy: "flush" | "append" | "replace"): void {
    const before = [new Map(this.#libraries), new Map(this.#functions)] as const;
    try {
      if (policy === "flush") {
        this.#libraries.clear();
        this.#functions.clear();
      }
      for (const source of sources) this.load(source, policy === "replace");
    } catch (error) {
      [this.#libraries, this.#functions] = before;
      if (!(error instanceof CommandError)) throw error;
      throw new CommandError(
        error.message.replace(
          /^ERR Library '(.*)' already exists$/,
          "ERR Library $1 already exists",
        ),
      );
    }
  }
}

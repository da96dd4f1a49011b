/**
 * Lua beside Debian's `lua5.1` and npm's fengari and wasmoon. Each engine compiles a program once and runs it
 * for at least two seconds; the run with the least processor time, of all threads, counts. The checksums must agree.
 *
 * `--peer=lua5.1` runs one peer only.
 */
import { cpuUsage } from "node:process";
import fengari from "npm:fengari@0.1.5";
import { LuaFactory } from "npm:wasmoon@1.16.0";
import { Lua } from "../../parser/lua/mod.ts";
import { PROGRAMS } from "./_lua_programs.ts";

const MIN_MS = 2_000;
const MIN_RUNS = 3;

interface Result {
  ms: number;
  checksum: unknown;
}

function cpuMs(): number {
  const { user, system } = cpuUsage();
  return (user + system) / 1000;
}

function best(run: () => unknown): Result {
  const result: Result = { ms: Infinity, checksum: undefined };
  const end = cpuMs() + MIN_MS;
  for (let runs = 0; runs < MIN_RUNS || cpuMs() < end; runs++) {
    const start = cpuMs();
    result.checksum = run();
    result.ms = Math.min(result.ms, cpuMs() - start);
  }
  return result;
}

function runOurs(source: string): Result {
  const lua = new Lua();
  const main = lua.load(source);
  return best(() => lua.run(main)[0]);
}

const PEERS: Record<string, (source: string) => Result | Promise<Result>> = {
  "lua5.1": (source) => {
    const timed = `local function main() ${source} end
      local least, runs, checksum = math.huge, 0
      while runs < ${MIN_RUNS} or os.clock() < ${MIN_MS / 1000} do
        local start = os.clock()
        checksum = main()
        least, runs = math.min(least, os.clock() - start), runs + 1
      end
      print(least * 1000, checksum)`;
    const { stdout } = new Deno.Command("lua5.1", { args: ["-e", timed] }).outputSync();
    const [ms, checksum] = new TextDecoder().decode(stdout).split("\t").map(Number);
    return { ms: ms!, checksum };
  },
  fengari: (source) => {
    const { lua, lauxlib, lualib, to_luastring } = fengari;
    const state = lauxlib.luaL_newstate();
    lualib.luaL_openlibs(state);
    lauxlib.luaL_loadstring(state, to_luastring(source));
    return best(() => {
      lua.lua_settop(state, 1);
      lua.lua_pushvalue(state, 1);
      lua.lua_call(state, 0, 1);
      return lua.lua_tonumber(state, -1);
    });
  },
  wasmoon: async (source) => {
    const engine = await new LuaFactory().createEngine();
    const result = best(engine.doStringSync(`return function() ${source} end`));
    engine.global.close();
    return result;
  },
};

const only = Deno.args.find((argument) => argument.startsWith("--peer="))?.slice("--peer=".length);
for (const [name, source] of Object.entries(PROGRAMS)) {
  const ours = runOurs(source);
  for (const [peer, run] of Object.entries(PEERS)) {
    if (only !== undefined && peer !== only) continue;
    const { ms, checksum } = await run(source);
    if (checksum !== ours.checksum) {
      throw new Error(`${name}: ${peer} returns ${checksum}, groundwork ${ours.checksum}`);
    }
    const row = { group: `lua: ${name}`, unit: "ms", ours: ours.ms, peer, peerValue: ms };
    console.log(JSON.stringify({ ...row, ratio: ms / ours.ms }));
  }
}

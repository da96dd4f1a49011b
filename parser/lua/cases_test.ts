/**
 * Replays Lua's cases. A step is a list of expressions, or else a chunk. Its answer has the values or the error.
 * Steps must not depend on each other, since each is recorded in a process of its own.
 */
import {
  recordedCases,
  separateSteps,
  type Session,
} from "../../_internal/testing/recorded_cases.ts";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { until } from "../../_internal/testing/until.ts";
import { encodeLua, Lua } from "./mod.ts";

/** Runs the step in its argument, and returns the answer in ASCII. */
const RUNNER = String.raw`
local function show(value)
  local kind = type(value)
  if kind == "string" then
    return '"' .. value:gsub("[^ -~]", function(char) return ("\\%03d"):format(char:byte()) end) .. '"'
  end
  if kind == "function" or kind == "thread" or kind == "userdata" then return kind end
  -- The sign of NaN depends on the processor.
  if value ~= value then return "nan" end
  if kind ~= "table" then return tostring(value) end

  local fields = {}
  for key, field in pairs(value) do fields[#fields + 1] = show(key) .. "=" .. show(field) end
  table.sort(fields)
  return "{" .. table.concat(fields, " ") .. "}"
end

local function answer(succeeded, ...)
  local shown = {}
  for i = 1, select("#", ...) do shown[i] = show((select(i, ...))) end
  if #shown == 0 then return "nothing" end
  return (succeeded and "" or "error ") .. table.concat(shown, ", ")
end

local source = ...
local chunk, problem = loadstring("return " .. source, "=step")
if not chunk then chunk, problem = loadstring(source, "=step") end
if not chunk then return "syntax error " .. show(problem) end
return answer(pcall(chunk))
`;

function startOurs(file: string): Promise<Session> {
  const lua = new Lua({ system: file === "system" });
  const runner = lua.load(RUNNER, "=runner");
  return separateSteps((input) => Promise.resolve(String(lua.run(runner, [encodeLua(input)])[0])));
}

function startLua(): Promise<Session> {
  const args = ["-e", `io.write((function(...) ${RUNNER} end)(io.read("*a")))`];
  return separateSteps((input) =>
    Promise.resolve(execFileSync("lua5.1", args, { input, encoding: "utf8" }))
  );
}

/** Starts Redis, for the libraries that it adds to Lua. */
async function startRedis(): Promise<Session> {
  const folder = temporaryFolder();
  const socket = `${folder.path}/socket`;
  const flags = ["--port", "0", "--unixsocket", socket, "--save", ""];
  const server = spawn("redis-server", flags, { cwd: folder.path, stdio: "ignore" });
  const exited = once(server, "exit");
  await until(() => existsSync(socket));

  const args = ["-s", socket, "-x", "eval", `return (function(...) ${RUNNER} end)(ARGV[1])`, "0"];
  return {
    run: (input) =>
      Promise.resolve(execFileSync("redis-cli", args, { input, encoding: "utf8" }).trimEnd()),
    async [Symbol.asyncDispose]() {
      using _ = folder;
      server.kill();
      await exited;
    },
  };
}

recordedCases("Lua answers as Lua 5.1 does", {
  folder: new URL("testdata/", import.meta.url),
  startOurs: ({ file }) => startOurs(file),
  startIncumbent: ({ file }) => file === "redis" ? startRedis() : startLua(),
});

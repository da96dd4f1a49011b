// @ts-nocheck: tests need no type annotations
// Needs Deno: it starts the runner of the tests.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { existsSync } from "node:fs";
import { isInstalled } from "../../../_internal/testing/programs.ts";
import { until } from "../../../_internal/testing/until.ts";
import { listProcesses } from "../_processes.ts";
import { project } from "./_test_project.ts";

const ignore = Deno.build.os === "windows" || !isInstalled("ps");
const needs = ignore ? " (ignored: needs ps and signals)" : "";

/** Starts a shell in a session of its own, which starts a program. With `trap`, both ignore SIGTERM. */
const startServers = (trap = "") => `
  import { spawn } from "node:child_process";
  async function startServers() {
    const script = '${trap} sleep 600 & echo $$ $!; wait';
    const shell = spawn("sh", ["-c", script], { detached: true, stdio: ["ignore", "pipe", "ignore"] });
    const pids = await new Promise((resolve) => shell.stdout.once("data", resolve));
    note("pids.new", [Deno.ppid, Deno.pid, pids].join(" "));
    Deno.renameSync("pids.new", "pids");
  }
  const hang = () => new Promise((resolve) => setTimeout(resolve, 600_000));`;

/** Returns the processes that the test has noted and that still run. */
async function survivorsOf(clone) {
  const pids = clone.notes("pids")[0].split(" ").map(Number);
  assertEquals(pids.length, 4);
  return (await listProcesses()).filter(({ pid }) => pids.includes(pid));
}

for (const [signal, code] of [["SIGHUP", 129], ["SIGINT", 130], ["SIGTERM", 143]]) {
  Deno.test(`${signal} ends a soak's processes, and no others${needs}`, { ignore }, async () => {
    using clone = project();
    await using bystander = new Deno.Command("sleep", { args: ["600"] }).spawn();
    Deno.writeTextFileSync(clone.pathOf("kv/b_test.ts"), `Deno.writeTextFileSync("next", "");`);
    const source = `${startServers(signal === "SIGTERM" ? 'trap "" TERM;' : "")}
      Deno.test("hangs", async () => { await startServers(); await hang(); });`;
    // A child inherits that a signal is ignored, as under `nohup`, but not that it is handled.
    const listener = () => {};
    Deno.addSignalListener(signal, listener);
    const soak = clone.start(source, "--only=rest,plain");
    Deno.removeSignalListener(signal, listener);
    await until("the servers", () => existsSync(clone.pathOf("pids")));

    soak.kill(signal);
    const status = await soak.status;
    assertEquals(await survivorsOf(clone), []);
    await soak.output();
    assertEquals([status.code, existsSync(clone.pathOf("next"))], [code, false]);
    assertEquals((await listProcesses()).filter(({ pid }) => pid === bystander.pid).length, 1);
  });
}

Deno.test(`a test at its deadline leaves no process behind${needs}`, { ignore }, async () => {
  using clone = project();
  // The deadline does not count the loading of the file, so the servers are sure to start.
  const source = `${startServers()} await startServers(); Deno.test("hangs", hang);`;

  const { code, out } = await clone.soak(source, "--only=rest", "--deadline=0.01");
  assertEquals(code, 1, out);
  assertStringIncludes(out, "failed: kv/a_test.ts: hangs");
  assertEquals(await survivorsOf(clone), []);
});

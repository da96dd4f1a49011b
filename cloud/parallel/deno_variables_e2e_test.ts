// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs Deno's own test runner.
import { assertEquals, assertNotMatch } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { runDenoProject } from "./_test_deno_project.ts";

/** Uses each member of `Deno.env` and each operation on `process.env`, and writes down the outcomes. */
const SURVEY = String.raw`
import { execFileSync, execSync, spawn, spawnSync } from "node:child_process";
import { text } from "node:stream/consumers";

const outcomes = [];
const note = async (label, step) =>
  outcomes.push([label, await Promise.try(step).catch((error) => error.name + ": " + error.message)]);
const isOurs = ([name]) => name.startsWith("V_");
const look = (name) => [
  Deno.env.get(name), Deno.env.has(name), Deno.env.toObject()[name], process.env[name],
  name in process.env, Object.getOwnPropertyDescriptor(process.env, name),
];

const VALUES = ["a", "", 8080, true, null, undefined, {}, [1], 1n, Symbol("s"), "\ud800", "a\0b", "a=b"];
const WRITES = {
  set: (name, value) => Deno.env.set(name, value),
  assign: (name, value) => void (process.env[name] = value),
  define: (name, value) => void Object.defineProperty(process.env, name, {
    value, configurable: true, writable: true, enumerable: true,
  }),
};
const DELETES = { delete: (name) => Deno.env.delete(name), operator: (name) => delete process.env[name] };

const LINE = 'echo "$V_A,$V_FILE,$V_INHERITED"';
const args = ["-c", LINE];
const decode = ({ stdout }) => new TextDecoder().decode(stdout);

Deno.test("writes and deletes", async () => {
  await note("members", () => Object.keys(Deno.env));
  for (const [how, write] of Object.entries(WRITES)) {
    for (const [at, value] of VALUES.entries()) {
      await note(how + " value " + at, () => [write("V_A", value), look("V_A")]);
      for (const [way, remove] of Object.entries(DELETES)) {
        await note(how + " name " + at, () => [write(value, "x"), look(value)]);
        await note(way + " name " + at, () => [remove(value), look(value)]);
      }
    }
  }
});

Deno.test("env files", async () => {
  for (const path of [undefined, ".env", new URL(".env", import.meta.url), "missing", ".", 7]) {
    for (const before of [() => {}, () => delete process.env.V_FILE, () => process.env.V_FILE = "own"]) {
      before();
      await note("load", () => [process.loadEnvFile(path), look("V_FILE"), look("V_QUOTED")]);
    }
  }
});

Deno.test("enumeration and children", async () => {
  const early = [0, 1, 2].map(() => new Deno.Command("sh", { args, stdout: "piped" }));
  Deno.env.set("V_A", 8080);
  Deno.env.delete("V_INHERITED");

  for (const all of [Deno.env.toObject(), process.env, { ...process.env }]) {
    await note("entries", () => Object.entries(all).filter(isOurs).sort());
  }
  for (const child of [
    async () => decode(await early[0].output()),
    () => decode(early[1].outputSync()),
    async () => decode(await early[2].spawn().output()),
    async () => decode(await Deno.spawnAndWait("sh", { args })),
    () => decode(new Deno.Command("sh", { args, env: { V_A: "given" } }).outputSync()),
    () => decode(new Deno.Command("/bin/sh", { args, clearEnv: true }).outputSync()),
    () => text(spawn("sh", args).stdout),
    () => decode(spawnSync("sh", args)),
    () => String(execFileSync("sh", args)),
    () => String(execSync(LINE)),
    () => {
      const { env } = process;
      process.env = { ...env, V_A: "replaced" };
      const output = String(execSync(LINE));
      process.env = env;
      return output;
    },
  ]) await note(String(child), child);
});

Deno.test("fewer permissions", { permissions: { run: ["sh"] } }, async () => {
  await note("get", () => Deno.env.get("V_A"));
  await note("set", () => Deno.env.set("V_A", "b"));
  await note("load", () => process.loadEnvFile());
  await note("child", () => decode(new Deno.Command("sh", { args }).outputSync()));
  await note("Node's child", () => decode(spawnSync("sh", args)));
});

Deno.test("report", () => Deno.writeTextFileSync("outcomes.json", JSON.stringify(outcomes)));`;

ifAllowed.test({
  name: "a file's own variables behave like those of Deno",
  ignore: Deno.build.os === "windows",
  async fn() {
    const files = {
      "a_test.js": SURVEY,
      ".env": "# A comment\nV_FILE=first\nexport V_FILE=file\nV_QUOTED='a $V_FILE b'\n",
      ".env.start": "V_INHERITED=1\n",
    };
    const words = ["test", "-A", "--env-file=.env.start"];

    using folder = folderWith(files);
    await new Deno.Command(Deno.execPath(), { args: words, cwd: folder.path }).output();
    const expected = JSON.parse(Deno.readTextFileSync(`${folder.path}/outcomes.json`));

    const args = ["redis", "--parallel=2", "--", "deno", ...words];
    const { code, output, texts } = await runDenoProject({ args, files, reads: ["outcomes.json"] });
    assertEquals(code, 0, output);
    assertNotMatch(output, /one file at a time/);
    assertEquals(JSON.parse(texts["outcomes.json"]), expected);
  },
});

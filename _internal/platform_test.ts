import { assert, assertEquals, assertThrows } from "@std/assert";
import { join, toFileUrl } from "@std/path";
import { ifAllowed } from "./testing/permissions.ts";
import { absolutePath, homeFolder, isWindows, replaceFile, syncFolder } from "./platform.ts";

Deno.test("absolutePath() fixes a relative path, a URL and an absolute path", () => {
  const here = isWindows() ? Deno.cwd().replaceAll("\\", "/") : Deno.cwd();
  assertEquals(absolutePath("data/../x y"), `${here}/x y`);
  assertEquals(absolutePath(toFileUrl(join(Deno.cwd(), "ä b%"))), `${here}/ä b%`);
  assertThrows(() => absolutePath(new URL("https://example.com/x")), TypeError, "Not the URL");
});

ifAllowed.test("replaceFile() replaces a file, and syncFolder() takes the folder", async () => {
  const folder = await Deno.makeTempDir();
  await Deno.writeTextFile(join(folder, "a"), "new");
  await Deno.writeTextFile(join(folder, "b"), "old");
  replaceFile(join(folder, "a"), join(folder, "b"));
  syncFolder(folder);
  assertEquals(await Deno.readTextFile(join(folder, "b")), "new");
  assertThrows(() => replaceFile(join(folder, "a"), join(folder, "c")));
  assertThrows(() => syncFolder(join(folder, "missing")));
  await Deno.remove(folder, { recursive: true });
});

ifAllowed.test("homeFolder() is what the environment says", () => {
  assertEquals(homeFolder(), Deno.env.get("HOME") || Deno.env.get("USERPROFILE") || undefined);
});

ifAllowed.test({
  name: "onStopSignal() counts a signal that comes twice at once as one (e2e)",
  ignore: isWindows(), // signals can't be sent there
  async fn() {
    const program = `
      import { onStopSignal } from ${JSON.stringify(import.meta.resolve("./platform.ts"))};
      const timer = setInterval(() => {}, 1000);
      const listening = onStopSignal((signal) => console.log("stop by " + signal), {
        stopNow: () => (console.log("at once"), listening[Symbol.dispose](), clearInterval(timer)),
        reload: () => console.log("reload"),
      });
      console.log("ready");`;
    const script = await Deno.makeTempFile({ suffix: ".ts" });
    await Deno.writeTextFile(script, program);
    const map = new URL("../import_map.json", import.meta.url);
    const child = new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", "--no-check", "--no-config", `--import-map=${map}`, script],
      stdin: "null",
      stdout: "piped",
    }).spawn();
    const output = child.stdout.pipeThrough(new TextDecoderStream()).getReader();
    const next = async () => (await output.read()).value?.trim();
    assertEquals(await next(), "ready");
    child.kill("SIGHUP");
    assertEquals(await next(), "reload");
    child.kill("SIGTERM");
    assertEquals(await next(), "stop by SIGTERM");
    child.kill("SIGINT");
    await new Promise((resolve) => setTimeout(resolve, 1_200));
    child.kill("SIGINT");
    assertEquals(await next(), "at once");
    assert((await child.status).success);
    await output.cancel();
    await Deno.remove(script);
  },
});
